/* read_calls.h - runs read-only calls (node/machine/calls/read_call.h).
 *
 * A call runs on the event loop if its data is small and in memory, and
 * otherwise on a worker with one view. The view is kept if the reply is sent in
 * pieces (proto/call/pieces.h). */
#ifndef NODE_SHELL_STORE_READ_READ_CALLS_H
#define NODE_SHELL_STORE_READ_READ_CALLS_H

#include <stdatomic.h>

#include "node/core/request/read/read_lines.h"
#include "node/machine/calls/read_call.h"
#include "node/machine/host/page_prefetch.h"
#include "node/shell/store/read/inline_reads.h"
#include "node/shell/store/read/page_fill.h"
#include "proto/base/rng.h"

struct effect;
struct loop;
struct read_batches;

/* Reads a store for scripts and read-only commands (scratch_host.h): either
 * from a view, on any one thread, or directly, on the thread that owns the
 * store. */
struct store_reader {
    struct store *store;
    /* borrowed; if NULL, reads go through `near` */
    struct store_view *view;
    struct inline_reads *near;    /* set on the event loop */
    struct read_batches *batches; /* optional; requires a view */
    struct page_fill *fill;       /* optional; requires a view */
    const atomic_bool *cancelled; /* optional; makes reads fail with BUSY */
    struct store_value value;     /* result of the last read */
    enum status failed;           /* why the store could not be read, or OK */
    bool stalled;                 /* the store was temporarily unreadable */
};

struct store_reader store_reader_of(struct store_view *view);
/* A scratch_host_read, whose `arg` is a struct store_reader. */
enum status store_reader_read(void *arg, struct slice key, uint32_t want,
                              struct slice *record, size_t *size);
/* Returns a cached page, borrowed until the next read, or NULL. */
scratch_host_share store_reader_share;
/* Iterates over a range. `arg` is a struct store_reader with a view. */
scratch_host_walk store_reader_walk;
/* Call before releasing the view. */
void store_reader_release(struct store_reader *r);

/* One event loop's state for read-only Redis commands. */
struct read_calls {
    struct read_call_context context;
    struct page_prefetch prefetch;
    struct rng rng;
    struct read_lines lines;
    bool resumes; /* the next read has left its line */
    atomic_size_t produced;  /* total reply bytes that workers have produced */
    atomic_size_t delivered; /* total reply bytes that the loop has received */
};

void read_calls_init(struct read_calls *k);
void read_calls_release(struct read_calls *k);
/* Prefetches into the CPU cache for the consecutive read-only commands at the
 * start of e[0..n). Returns how many it covered. */
unsigned read_calls_expect(struct loop *l, struct read_calls *k,
                           const struct effect *e, unsigned n);
/* Returns true if a GET or a command must wait for an earlier one of its
 * connection. It is passed to stores_read() again afterwards. */
bool read_calls_hold(struct loop *l, struct read_calls *k,
                     const struct effect *e);
/* Runs a read-only Redis command, inline or on a worker. `store` may be
 * NULL. */
void read_calls_run(struct loop *l, struct read_calls *k,
                    struct inline_reads *near, struct store *store,
                    const struct effect *e);

#endif
