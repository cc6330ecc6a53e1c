/* openfiles.c - see openfiles.h. */
#include "node/shell/resources/openfiles.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>

#include "node/store/store_env.h"
#include "proto/base/macros.h"

enum {
    /* Log segments, connections to other nodes, files that workers, a flush
     * and a compaction have open for a moment, stores that are being replaced
     * by a snapshot. */
    RESERVE = 192,
    LOOP_FILES = 8,
    CLIENTS_MIN = 32, /* of each door */
    PEERS_MIN = 64,   /* in the reserve */
    HTTP_MIN = 8,     /* there, too */
    HTTP_MAX = 256,
    PEERS_MAX = 1024, /* two channels, both ways, with 256 nodes */
    /* 1 TiB in one group: no use in counting. */
    STORE_PLENTY = 16384,
    UNLIMITED = 1 << 30,
};

uint64_t openfiles_raise(void)
{
    struct rlimit l;

    if (getrlimit(RLIMIT_NOFILE, &l))
        return UNLIMITED;
    l.rlim_cur = l.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &l) && getrlimit(RLIMIT_NOFILE, &l))
        return UNLIMITED;
    return MIN_OF((uint64_t)l.rlim_cur, (uint64_t)UNLIMITED);
}

uint64_t openfiles_need(unsigned loops, unsigned stores)
{
    return RESERVE + 2 * CLIENTS_MIN + (uint64_t)loops * LOOP_FILES +
           (uint64_t)stores * STORE_FILES_MIN;
}

struct openfiles openfiles_divide(uint64_t limit, unsigned loops,
                                  unsigned stores, unsigned clients_max)
{
    struct openfiles out;
    uint64_t need = openfiles_need(loops, stores);
    uint64_t rest = limit > need ? limit - need : 0;
    uint64_t each;

    out.native = (unsigned)MIN_OF((uint64_t)clients_max,
                                  CLIENTS_MIN + rest / 2);
    out.redis = (unsigned)MIN_OF((uint64_t)clients_max,
                                 CLIENTS_MIN + rest / 4);
    out.peers = (unsigned)MIN_OF((uint64_t)PEERS_MAX, PEERS_MIN + rest / 8);
    /* With the least of each, which `rest` does not hold. */
    rest += 2 * CLIENTS_MIN + PEERS_MIN;
    rest -= MIN_OF(rest, (uint64_t)out.native + out.redis + out.peers);
    each = STORE_FILES_MIN + (stores ? rest / stores : 0);
    out.store = each < STORE_PLENTY ? (unsigned)each : 0;
    return out;
}

struct openfiles openfiles_divide_http(uint64_t limit, unsigned loops,
                                       unsigned stores, unsigned clients_max,
                                       bool api)
{
    uint64_t most = api && clients_max > HTTP_MAX ? clients_max : HTTP_MAX;
    uint64_t rest = limit - MIN_OF(limit, openfiles_need(loops, stores));
    unsigned more = (unsigned)MIN_OF(rest / (api ? 4 : 32), most - HTTP_MIN);
    struct openfiles out =
        openfiles_divide(limit - more, loops, stores, clients_max);

    out.http = HTTP_MIN + more;
    return out;
}

bool openfiles_cut(const struct openfiles *f, uint64_t limit,
                   unsigned clients_max, char *text, size_t size)
{
    if (f->native >= clients_max && f->redis >= clients_max)
        return false;
    if (f->redis == UINT_MAX)
        snprintf(text, size,
                 "at most %u clients at once, not %u (connections-max): the "
                 "limit of open files is %" PRIu64,
                 f->native, clients_max, limit);
    else
        snprintf(text, size,
                 "at most %u clients and %u Redis clients at once, not %u each "
                 "(connections-max): the limit of open files is %" PRIu64,
                 f->native, f->redis, clients_max, limit);
    return true;
}

void openfiles_explain(uint64_t limit, unsigned loops, unsigned stores,
                       char *text, size_t size)
{
    uint64_t none = openfiles_need(loops, 0);

    snprintf(text, size,
             "the limit of open files is %" PRIu64 ", enough for %" PRIu64
             " replicas; %u need %" PRIu64
             ": raise it (ulimit -n, LimitNOFILE=)",
             limit, limit > none ? (limit - none) / STORE_FILES_MIN : 0, stores,
             openfiles_need(loops, stores));
}
