/* json.h - numbers, bytes and IDs as JSON values. */
#ifndef CLIENT_VIEW_JSON_H
#define CLIENT_VIEW_JSON_H

#include <jansson.h>

#include "proto/base/bytes.h"

/* JSON: 64-bit numbers become strings, as many readers keep only 53 bits. */
json_t *json_u64(uint64_t v);
/* Sets name to a text, or if the bytes are not UTF-8, name_base64. */
void json_set_bytes(json_t *object, const char *name, struct slice bytes);
/* Any bytes as a text, in base64. */
json_t *json_base64(struct slice bytes);

/* ID as 32 hexadecimal digits into text[33]. */
void id_format(const uint8_t *id, char *text);

#endif
