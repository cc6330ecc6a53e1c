/* document.h - what loading a JSON document needs, from any kind of file. */
#ifndef CLIENT_CLI_DUMP_DOCUMENT_H
#define CLIENT_CLI_DUMP_DOCUMENT_H

#include <stdio.h>
#include <stdlib.h>

#include "proto/json/doc_parse.h"

enum {
    /* A longer document may not fit into a command with its key. This much of
     * it is written as a string, which RESTORE APPEND then completes. */
    DOCUMENT_HEAD_BYTES = DOC_BYTES_MAX - (128 << 10),
    DOCUMENT_ERROR_SIZE = 128,
};

/* Returns NULL if `text` is valid. Otherwise the reason may be in `room`. */
static inline const char *document_error(struct slice text,
                                         char room[DOCUMENT_ERROR_SIZE])
{
    struct doc_parsed parsed;
    uint8_t *compact;

    if (text.size > DOC_BYTES_MAX)
        return "a JSON document has at most 16 MiB";
    compact = xmalloc(text.size + 1);
    parsed = doc_parse(&(struct doc_budget){SIZE_MAX}, text, compact);
    free(compact);
    if (!parsed.error)
        return NULL;
    snprintf(room, DOCUMENT_ERROR_SIZE, "invalid JSON at offset %zu of the "
             "document: %s", parsed.at, parsed.error);
    return room;
}

#endif
