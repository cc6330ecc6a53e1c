/* dump_scan.c - see dump_scan.h. */
#include "client/cli/dump/dump_scan.h"

#include <errno.h>
#include <stdlib.h>

#include "client/engine/pieces.h"
#include "client/session.h"
#include "client/stream/command.h"
#include "client/stream/cursor.h"
#include "client/stream/scan.h"
#include "proto/call/calls.h"

enum {
    BATCH_KEYS = 512,
    BATCH_BYTES = 4 << 20, /* of entries and replies; later ones are dropped */
};

struct item {
    struct dump_scan *scan;
    struct snapshot_part *part;
    struct coat_entry entry;
    const char *type;
    bool wanted;
    struct buf copy; /* of the key and value */
    /* The replies to the key's first requests, and how many were taken. */
    struct buf replies[COLLECTION_READS_AHEAD];
    unsigned n_replies, taken;
};

struct dump_scan {
    struct keys *keys;
    struct dump_snapshot *snapshot;
    /* Without views, reads need a session of their keyspace. */
    struct keys plain;
    struct cli cli;
    struct coat_scan *scan;
    unsigned wanted;
    struct item batch[BATCH_KEYS];
    unsigned n, next, window, pending;
    size_t bytes;
};

/* ---- requests ---- */

static struct keys *reader(struct dump_scan *s)
{
    return s->snapshot->views ? s->keys : &s->plain;
}

static bool has_reader(struct dump_scan *s)
{
    return reader(s)->session || keys_open_lasting_pinned(&s->plain, &s->cli);
}

static const char *keyspace_of(const struct dump_scan *s)
{
    return s->cli.keyspace ? s->cli.keyspace : s->snapshot->views->keyspace;
}

static enum coat_status submit(struct item *it, const struct coat_bytes *words,
                               size_t n, size_t bytes_max,
                               coat_on_reply *on_reply, void *user)
{
    struct slice *slices = xcalloc(n, sizeof *slices);
    struct buf value = {0};
    struct operation o;
    enum coat_status rv;

    for (size_t i = 0; i < n; i++)
        slices[i] = slice_of(words[i].data, words[i].size);
    call_encode(
        &(struct call_words){call_kind_named(*slices), slices, (uint32_t)n}, 0,
        &value, &o);
    if (!it->part)
        rv = pieces_submit(session_client(it->scan->plain.session), &o, NULL,
                           bytes_max, on_reply, user);
    else if (!(rv = (enum coat_status)operation_check(&o, NULL)))
        rv = pieces_submit_in(it->part, keyspace_of(it->scan), &o, bytes_max,
                              on_reply, user);
    buf_release(&value);
    free(slices);
    return rv;
}

static enum coat_status decode(struct slice reply, struct coat_answer **answer)
{
    *answer = coat_answer_of(COAT_BYTES(reply.data, reply.size));
    return *answer           ? COAT_OK
           : errno == ENOMEM ? COAT_NO_MEMORY
                             : COAT_BAD_MESSAGE;
}

static enum coat_status run(void *item, const struct coat_bytes *words,
                            size_t n, struct coat_answer **answer)
{
    struct item *it = item;
    struct keys *k = reader(it->scan);
    const struct coat_reply *reply;
    enum coat_status rv;

    if (it->taken < it->n_replies)
        return decode(buf_slice(&it->replies[it->taken++]), answer);
    session_begin(k->session);
    *answer = NULL;
    rv = keys_wait(k,
                   submit(it, words, n, COMMAND_ANSWER_MAX, coat_session_reply,
                          k->session),
                   &reply);
    return rv ? rv
              : decode(slice_of(reply->value.data, reply->value.size), answer);
}

static enum coat_status look(void *item, struct slice key, bool value,
                             const struct coat_reply **out)
{
    const struct operation o = {OP_GET, .flags = value ? 0 : OPERATION_META,
                                .key = key};
    struct item *it = item;
    struct keys *k = reader(it->scan);
    struct coat_client *c = coat_session_client(k->session);
    uint64_t id;

    it->taken = it->n_replies; /* they are outdated */
    return keys_wait(
        k,
        it->part ? (enum coat_status)snapshot_submit(
                       it->part, keyspace_of(it->scan), &o, coat_session_reply,
                       k->session, &id)
                 : operate_submit(c, &o, NULL, coat_session_reply, k->session),
        out);
}

/* ---- reading ahead ---- */

/* A request that fails here is repeated by run(), which reports the error. */
static void on_ahead(const struct coat_reply *reply, void *item)
{
    struct item *it = item;
    struct dump_scan *s = it->scan;

    s->pending--;
    s->bytes += reply->status ? BATCH_BYTES : reply->value.size;
    if (s->bytes < BATCH_BYTES)
        buf_append(&it->replies[it->n_replies++], reply->value.data,
                   reply->value.size);
}

/* Submits the first request that has no reply yet, and ends the read. */
static enum coat_status run_ahead(void *item, const struct coat_bytes *words,
                                  size_t n, struct coat_answer **answer)
{
    struct item *it = item;

    if (it->taken < it->n_replies)
        return run(item, words, n, answer);
    it->scan->pending += !submit(it, words, n, BATCH_BYTES, on_ahead, it);
    return COAT_CANCELLED;
}

static void read_ahead(struct dump_scan *s, unsigned round)
{
    session_begin(reader(s)->session);
    for (struct item *it = s->batch; it < s->batch + s->n; it++) {
        if (it->n_replies == round && it->wanted)
            collection_rows_ahead(
                &(struct collection_dump){
                    .type = it->type,
                    .key = slice_of(it->entry.key.data, it->entry.key.size),
                    .run = run_ahead,
                    .arg = it},
                round);
        it->taken = 0;
    }
    while (s->pending)
        session_turn(reader(s)->session);
}

static void clear(struct dump_scan *s)
{
    for (struct item *it = s->batch; it < s->batch + s->n; it++) {
        buf_release(&it->copy);
        for (unsigned i = 0; i < it->n_replies; i++)
            buf_release(&it->replies[i]);
    }
    s->n = s->next = 0;
    s->bytes = 0;
}

/* The scan keeps its last entry valid, so a large value is never copied. */
static enum coat_status fill(struct dump_scan *s)
{
    struct coat_entry e;
    enum coat_status rv;

    clear(s);
    while (!(rv = coat_scan_next(s->scan, &e))) {
        struct item *it = &s->batch[s->n++];

        *it = (struct item){
            s, s->scan->sources[merge_top(&s->scan->merge)].part, e,
            coat_scan_type(s->scan),
            s->scan->type < LAYOUT_TYPES && s->wanted >> s->scan->type & 1};
        if (!s->batch->wanted)
            return COAT_OK;
        s->bytes += e.key.size + e.value.size;
        if (s->n == s->window || s->bytes > BATCH_BYTES / 4)
            break;
        buf_append(&it->copy, e.key.data, e.key.size);
        buf_append(&it->copy, e.value.data, e.value.size);
        it->entry.key.data = it->copy.data;
        it->entry.value.data = it->copy.data + e.key.size;
    }
    if (!s->n) /* otherwise the next call gets the error again */
        return rv;
    if (!has_reader(s)) /* dump_scan_read() fails at the first entry */
        return COAT_OK;
    for (unsigned i = 0; i < COLLECTION_READS_AHEAD; i++)
        read_ahead(s, i);
    s->window = s->bytes < BATCH_BYTES / 2
                    ? MIN_OF(2 * s->window, (unsigned)BATCH_KEYS)
                    : (s->n + 1) / 2;
    return COAT_OK;
}

/* ---- the scan ---- */

struct dump_scan *dump_scan_new(struct keys *k, struct dump_snapshot *snapshot,
                                const char *keyspace)
{
    struct dump_scan *s = xcalloc(1, sizeof *s);

    s->keys = k;
    s->snapshot = snapshot;
    s->cli = *k->cli;
    if (keyspace)
        s->cli.keyspace = keyspace;
    s->window = 4;
    return s;
}

void dump_scan_free(struct dump_scan *s)
{
    clear(s);
    coat_scan_close(s->scan);
    keys_close(&s->plain);
    free(s);
}

enum coat_status dump_scan_range(struct dump_scan *s,
                                 struct coat_scan_options o, unsigned wanted)
{
    struct coat_session *session = s->keys->session;
    enum status rv;

    clear(s);
    coat_scan_close(s->scan);
    s->scan = NULL;
    s->wanted = wanted & ~(1u << LAYOUT_TYPE_BYTES);
    o.keyspace = s->cli.keyspace;
    if (!s->snapshot->views)
        return coat_scan_open(session, &o, &s->scan);
    session_begin(session);
    rv = scan_new_in(s->snapshot->views, &o, 0, &s->scan);
    if (rv != STATUS_OK)
        return session_end(session, (enum coat_status)rv,
                           coat_client_refusal(session_client(session)));
    s->scan->session = session;
    return COAT_OK;
}

enum coat_status dump_scan_next(struct dump_scan *s, struct coat_entry *e,
                                const char **type)
{
    const enum coat_status rv = s->next < s->n ? COAT_OK : fill(s);

    if (rv)
        return rv;
    *e = s->batch[s->next].entry;
    *type = s->batch[s->next++].type;
    return COAT_OK;
}

char *dump_scan_cursor(const struct dump_scan *s)
{
    const struct coat_bytes key = s->batch[s->next - !!s->next].entry.key;

    return !s->scan ? NULL
                    : cursor_text(CURSOR_SCAN, s->scan->identity,
                                  s->next ? slice_of(key.data, key.size)
                                          : buf_slice(&s->scan->last));
}

int dump_scan_fail(struct dump_scan *s, enum coat_status status)
{
    if (status != COAT_COMPACTED || !s->snapshot->views)
        return cli_fail(&s->cli, "dump", status,
                        coat_session_detail(s->keys->session));
    s->snapshot->views->keep = false;
    return cli_error(&s->cli, EXIT_UNAVAILABLE,
                     "dump: its snapshot is gone, for example because a "
                     "replica restarted or moved");
}

int dump_scan_read(struct dump_scan *s, struct collection_dump c, FILE *out)
{
    struct item other = {s}, *it = &s->batch[s->next - !!s->next];
    enum coat_status rv;

    if (!s->next || c.key.data != it->entry.key.data) {
        it = &other;
        if (s->snapshot->views)
            it->part =
                snapshot_part_of(s->snapshot->views, keyspace_of(s), c.key);
    }
    if (!has_reader(s))
        return EXIT_USAGE;
    if (s->snapshot->views && !it->part)
        return dump_scan_fail(s, COAT_COMPACTED);
    c.run = run;
    c.look = look;
    c.arg = it;
    c.may_change = !s->snapshot->views && !s->snapshot->unneeded;
    rv = collection_rows_write(&c, out);
    if (rv == COAT_BUSY && c.may_change)
        return keys_fail_with(reader(s), "dump", c.key, rv,
                              "the key keeps changing while it is read: use "
                              "`coatcheck backup`");
    if (rv == COAT_IO_ERROR && c.may_change && out)
        return cli_error(&s->cli, EXIT_REFUSED,
                         "dump: cannot copy a large key to a temporary file: "
                         "check that TMPDIR is writable and has space");
    return rv == COAT_COMPACTED ? dump_scan_fail(s, rv)
           : rv                 ? keys_fail(reader(s), "dump", c.key, rv)
                                : EXIT_DONE;
}
