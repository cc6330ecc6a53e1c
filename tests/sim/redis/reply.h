/* reply.h - parses RESP2 and RESP3 replies. Malformed input fails the trial. */
#ifndef TESTS_SIM_REDIS_REPLY_H
#define TESTS_SIM_REDIS_REPLY_H

#include "proto/base/bytes.h"

struct resp {
    char type;         /* its first byte, but '_' for every null */
    struct slice text; /* borrowed from the input; a CR follows it */
    int64_t number;    /* that the text starts with, or 0 */
    struct resp *items;
    size_t n;          /* a map has two items for each entry */
};

/* Returns the size of the first reply in `input`, or 0 if it is incomplete.
 * Release `out` in either case. */
size_t reply_parse(struct slice input, struct resp *out);
void reply_release(struct resp *r);

/* Fails the trial if there is no such item. */
const struct resp *reply_item(const struct resp *r, size_t i);
bool reply_starts(const struct resp *r, const char *prefix);
/* Returns the ID of the node with this host name. */
uint32_t reply_node(const struct resp *host);

/* In these two, NULL stands for a reply that was lost with its connection. */
static inline bool reply_is_ok(const struct resp *r)
{
    return r && r->type != '-';
}

static inline bool reply_is_unknown(const struct resp *r)
{
    return !r || (r->type == '-' && reply_starts(r, "UNKNOWN"));
}

/* Returns true for the errors that report an outage or overload. */
bool reply_is_outage(const struct resp *r);

#endif
