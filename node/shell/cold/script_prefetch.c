/* script_prefetch.c - see script_prefetch.h. */
#include "node/shell/cold/script_prefetch.h"

#include "node/shell/cold/read_batches.h"
#include "node/shell/scripts/inline_scripts.h"
#include "node/shell/store/read/read_calls.h"

enum { ATTEMPTS_MAX = 8, TRIALS_MAX = 1024 };

struct declared {
    const struct store_reader *reader;
    uint32_t keyspace;
    unsigned keys;
    struct buf key;
    struct prefetch batch;
};

static bool add_declared(void *arg, struct slice key)
{
    struct declared *d = arg;
    struct store_value v;

    if (key.size > KEY_BYTES_MAX)
        return true;
    buf_clear(&d->key);
    layout_data_key_append(&d->key, d->keyspace, key);
    key = buf_slice(&d->key);
    if (store_get_some(d->reader->store, d->reader->view, key, 1,
                       STORE_CACHE_ONLY, &v) == STATUS_INCOMPLETE)
        prefetch_add(&d->batch, key, 1);
    store_value_release(&v);
    return ++d->keys < READ_BATCH_KEYS_MAX;
}

static void prefetch_declared(const struct script_run *r,
                              const struct store_reader *reader)
{
    struct declared d = {.reader = reader, .keyspace = r->keyspace};

    for (unsigned i = 0; i < r->n; i++)
        if (!eval_keys(r->tasks[i].operation, add_declared, &d))
            break;
    prefetch_wait(&d.batch, reader->store);
    buf_release(&d.key);
}

void script_prefetch(struct inline_scripts *trials, const struct script_run *r,
                     struct store_view *view)
{
    struct read_batches batches = {.cold = true};
    struct store_reader reader = store_reader_of(view);
    unsigned n = MIN_OF(r->n, (unsigned)TRIALS_MAX);
    bool finished[TRIALS_MAX] = {false};

    prefetch_declared(r, &reader);
    reader.batches = &batches;
    do {
        for (unsigned i = 0; i < n && !batches.in_order; i++) {
            if (finished[i])
                continue;
            batches.run = (struct read_run){0};
            /* If a script exceeds a limit of trial runs, skip it and all later
             * scripts, which are probably similar. */
            if (!inline_scripts_trial(trials, r, i, store_reader_read,
                                      &reader) &&
                !batches.run.missed && i >= READ_POOL_DEPTH)
                n = i;
            finished[i] = !batches.run.missed;
        }
    } while (read_batches_next(&batches, view) &&
             batches.attempt < ATTEMPTS_MAX);
    store_reader_release(&reader);
    read_batches_release(&batches);
}
