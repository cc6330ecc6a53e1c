/* loader.h - the client, write window and checkpoint of `load`.
 *
 * A reader (cmd_load.c for rows, rdb/rdb_load.c for RDB files) begins a write
 * for each record of its input, submits the record's requests and releases the
 * write. Writes complete in any order, so the checkpoint counts the records
 * before the first incomplete one. Loading a record twice is harmless.
 *
 * A failure that concerns only its key can be a *refusal*: the load continues,
 * but the checkpoint stays before that key. Other failures stop the load. */
#ifndef CLIENT_CLI_DUMP_LOADER_LOADER_H
#define CLIENT_CLI_DUMP_LOADER_LOADER_H

#include <uv.h>

#include "client/cli/dump/cmd_load_args.h"
#include "client/cli/dump/loader/load_checkpoint.h"
#include "client/cli/file/text_in.h"
#include "client/cli/progress.h"
#include "proto/op/operation.h"

struct load_refusal {
    enum coat_status status; /* COAT_OK: none */
    char *detail;            /* owned */
    uint64_t line;           /* only for rows */
};

/* An input record whose write to the cluster has begun. */
struct load_write {
    struct loader *loader;
    uint64_t number; /* position in the input, from 0 */
    /* One reference for the reader, and one per request. A failed request keeps
     * its reference, so that the checkpoint never passes the record. */
    unsigned refs;
    uint32_t sum; /* checksum of the input up to this record */
    bool more;    /* the key continues in the next record: no checkpoint here */
    bool is_key;  /* completion increments the loader's `keys` */
    struct buf key;
    struct load_refusal refusal; /* the first one */
    union {
        struct {
            uint64_t line, first_line; /* of this row, and of its key */
            bool collection;
            bool persist; /* remove the key's deadline after the SET */
        } row;
        struct {
            uint64_t database;
            unsigned parts; /* RESTORE commands sent */
            unsigned items; /* elements in the outstanding command */
            bool in_chunks; /* a filter that is sent with BF.LOADCHUNK */
        } rdb;
    };
};

/* Zero-initialize, and set `cli`, `args` and `input`. */
struct loader {
    struct cli *cli;
    const struct load_args *args;
    struct text_in *input;
    uv_loop_t loop;
    struct coat_client *client;
    struct progress progress;

    struct load_write *ring; /* indexed by record number modulo `window` */
    uint64_t window;
    uint64_t count; /* records read */
    uint64_t done;  /* records before the first incomplete one */
    uint64_t keys;  /* completed writes with `is_key` */

    struct load_checkpoint checkpoint;
    bool resumable; /* the input is a file, so checkpoints are saved */
    uint64_t saved; /* `done` at the last save */

    void *reader;
    /* Called for each failed request. Returns true if this failure is the one
     * to report; the loader then stores it in `failed` and `detail`. */
    bool (*on_failure)(const struct load_write *w);
    enum coat_status failed;
    char detail[COAT_ERROR_MAX];
    /* Called in input order for the last record of each key, with the first
     * refusal of any of its records. */
    void (*on_key)(const struct load_write *w, const struct load_refusal *r);
    struct load_refusal refusal; /* of the key at `done` */
    uint64_t refused;            /* keys */
    enum coat_status last_refused;
};

/* Creates the client and a window of that many writes. Returns an exit code. */
int loader_connect(struct loader *l, uint64_t window);
/* Runs the event loop until the client has the cluster map. Returns an exit
 * code. */
int loader_await_map(struct loader *l);
/* Refuses a dump whose feature level the cluster lacks. Returns an exit
 * code. */
int loader_check_level(struct loader *l, unsigned level, uint64_t line);
/* Starts the progress line, and defers SIGINT and SIGTERM (load_partial.h). */
void loader_start(struct loader *l);
/* Returns false once a request has failed or a signal has arrived. */
bool loader_running(const struct loader *l);
/* Runs the event loop until no request is outstanding. */
void loader_drain(struct loader *l);
void loader_close(struct loader *l);

/* ---- writes ---- */

/* Waits until the window has room. Returns false if the load has failed. */
bool loader_await_room(struct loader *l);
/* Adds the next record to the window, which must have room. The caller gets
 * one reference. */
struct load_write *loader_begin(struct loader *l);
/* Drops a reference. Dropping the last one completes the write. */
void load_write_unref(struct load_write *w);
/* Returns true if a write failed only because a later one to its key was
 * executed first (client/engine/order.h), as after a leader change. */
bool load_was_overtaken(const char *detail);
/* Stops the load, or records a refusal and drops a reference. */
void load_write_fail(struct load_write *w, enum coat_status status,
                     const char *detail);

/* Returns true if a submission that returned `status` should be repeated. In
 * that case the client was full, and the event loop has run once. */
bool loader_retry(struct loader *l, enum coat_status status);
/* Submits a request, which gets a reference to `w` and `w` as its user data. */
enum coat_status load_write_submit(struct load_write *w,
                                   const struct operation *o,
                                   coat_on_reply *on_reply);
/* Must be called for every reply, unless load_write_reply() is. */
void loader_on_reply(struct loader *l, enum coat_status status);
/* BF.LOADCHUNK's error if the key has expired or was deleted since its header.
 * The key then stays absent, as if that had happened after the load. */
#define LOAD_FILTER_IS_GONE "ERR not found"
/* Handles the reply to a Redis command of `w`: drops its reference or fails the
 * write. The error text `harmless` (may be NULL) counts as success. */
void load_write_reply(struct load_write *w, const struct coat_reply *r,
                      const char *harmless);

/* Reports the refusals that remain after the load has ended with exit code
 * `code`, and their number. Returns the final exit code. */
int loader_report_refused(struct loader *l, int code);

/* ---- the checkpoint ---- */

void loader_save(struct loader *l);
/* Saves the checkpoint if enough records have completed since the last save. */
void loader_save_if_due(struct loader *l);
/* Reports that FILE.loaded belongs to another load. Returns the exit code. */
int loader_mismatch(const struct loader *l, const char *why);

#endif
