/* address.h - "host:port", "[v6]:port" and lists of them: reading and writing.
 *
 * Pure. A host is a name, an IPv4 or an IPv6 address; it is not looked up. */
#ifndef RPC_NET_ADDRESS_H
#define RPC_NET_ADDRESS_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/limits.h"

/* Room for any error text of this file. */
enum { ADDRESS_ERROR_SIZE = 200 };

struct address {
    char host[ADDRESS_MAX + 1]; /* without brackets; ends with a NUL */
    uint16_t port;
};

/* Read one address. `port_default` stands in for a missing port; 0 means the
 * port has to be there. Port 0 itself is accepted (for binding).
 *
 * STATUS_INVALID  `error[ADDRESS_ERROR_SIZE]` says what is wrong, with the
 *                 text in quotes; `*out` is untouched. */
enum status address_parse(struct slice text, uint16_t port_default,
                          struct address *out, char *error);

/* Read a list separated by commas, spaces around them allowed, into out[max];
 * `*n` is how many. Doubles are errors: they are typing mistakes.
 *
 * STATUS_INVALID  as above; also for an empty list or more than `max`. */
enum status address_parse_list(struct slice text, uint16_t port_default,
                               struct address *out, unsigned max, unsigned *n,
                               char *error);

/* Where a client begins: such a list, with 7410 as the usual port; or
 * "unix:/PATH" alone, a socket in the file system (pipe.h). Nothing that comes
 * from the network is read with this. */
enum status address_parse_endpoints(struct slice text, struct address *out,
                                    unsigned max, unsigned *n, char *error);

/* Is it such a socket? Then `host` is its path. */
static inline bool address_is_path(const struct address *a)
{
    return a->host[0] == '/';
}

/* "host:port", IPv6 in brackets, into text[ADDRESS_MAX + 1]. Every parsed
 * address fits. */
void address_format(const struct address *a, char *text);

/* Is this a host as an address may have it, an IPv6 one without brackets? */
bool address_is_host(const char *text);

bool address_equal(const struct address *a, const struct address *b);

/* Is this peer on our own machine? Only for the text of conn_peer(), which has
 * numbers and never a name. */
bool address_is_loopback(const char *peer);

#endif
