/* openfiles.h - how many files a node may have open, and who may have them.
 *
 * A store always has a few files open and keeps those of its tables open that
 * it read lately. So the limit of the process is divided: a reserve for the
 * log, other nodes and work under way; what each store needs at least; and of
 * the rest some for clients, the others for tables, where they make reads fast.
 * Whoever keeps to his part never meets the limit: nothing fails for want of a
 * descriptor while the node serves. */
#ifndef NODE_SHELL_RESOURCES_OPENFILES_H
#define NODE_SHELL_RESOURCES_OPENFILES_H

#include <stddef.h>
#include <stdint.h>

struct openfiles {
    unsigned store;  /* for each store; 0: as many as it likes */
    unsigned native; /* clients at most, over all loops */
    unsigned redis;
    unsigned http;
    unsigned peers;  /* connections that other nodes, or strangers, made */
};

/* Raise the process's limit as far as it may itself, and give it. */
uint64_t openfiles_raise(void);

/* What so many loops and stores need at least. */
uint64_t openfiles_need(unsigned loops, unsigned stores);

/* Divide `limit`; each door shall have `clients_max` clients if there is room.
 * Below what is needed everybody gets the least that makes sense. */
struct openfiles openfiles_divide(uint64_t limit, unsigned loops,
                                  unsigned stores, unsigned clients_max);

/* The same for a node with an HTTP door, which gets its part first: a few
 * for probes, or up to `clients_max` with the `api`. */
struct openfiles openfiles_divide_http(uint64_t limit, unsigned loops,
                                       unsigned stores, unsigned clients_max,
                                       bool api);

/* Have the doors less than the `clients_max` that are wanted? Then say so.
 * `redis` UINT_MAX: there is no such door. */
bool openfiles_cut(const struct openfiles *f, uint64_t limit,
                   unsigned clients_max, char *text, size_t size);

/* Say that `limit` is too low for so many, and what would do. */
void openfiles_explain(uint64_t limit, unsigned loops, unsigned stores,
                       char *text, size_t size);

#endif
