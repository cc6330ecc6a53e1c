/* json.h - numbers, bytes and IDs as JSON values or text. */
#ifndef CLIENT_VIEW_JSON_H
#define CLIENT_VIEW_JSON_H

#include <jansson.h>

#include "proto/base/bytes.h"

/* Returns `v` as a string, because many JSON parsers keep only 53 bits. */
json_t *json_u64(uint64_t v);
/* Sets the member `name` to a string, or NAME_base64 if the bytes are not
 * UTF-8. */
void json_set_bytes(json_t *object, const char *name, struct slice bytes);
/* Returns the bytes as a base64 string. */
json_t *json_base64(struct slice bytes);

/* Formats an ID as 32 hexadecimal digits into text[33]. */
void id_format(const uint8_t *id, char *text);
/* "1.2 GiB", "17 B" into text[16]. */
void size_format(uint64_t bytes, char *text);
/* "3 d 4 h", "12 s" into text[32]: how long about. */
void time_format(uint64_t ms, char *text);

#endif
