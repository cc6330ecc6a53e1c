/* transact.c - runs an OP_TRANSACT across groups.
 *
 * A temporary state machine that owns all slots applies it to the records of
 * the coordinator's current pass. The resulting changes then become calls
 * (Redis commands) for the keys' groups. A key gets its version only when its
 * group commits, so the reply has marks (proto/op/round.h) for the keys that
 * the transaction wrote. Below level 11, it has version 0 for them.
 *
 * A transaction with Redis commands runs only here. Its conditions, and each
 * stretch of native operations, are a PART, which is applied as above. Commands
 * run between the parts, on the same scratch host. */
#include "node/machine/txn/txn_private.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/assign.h"
#include "node/machine/flat_record.h"
#include "node/machine/machine.h"
#include "proto/call/call_check.h"
#include "proto/call/call_keys.h"
#include "proto/levels.h"

#define OWN_INDEX (UINT64_C(1) << 52) /* above any real log index */
#define OWN_VERSION (OWN_INDEX << 10)

enum { REPLY_VERSION_AT = 8 }; /* byte offset in an encoded operation_reply */
/* Limits the total size of paged strings that are joined in memory. Runs of
 * zeroes in such strings are not stored, so no other limit counts them. */
enum { FLAT_BYTES_MAX = 64 << 20 };

struct private_machine {
    struct pass *x;
    struct machine machine;
    struct machine_step step;
    bool meets_written; /* read a key written earlier in the batch */
};

static enum status read_page(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    const struct pass *x = arg;
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    struct scratch_host_found found;
    enum status st = scratch_host_find(
        x->context.scratch, layout_page_key(key, x->r->keyspace, tree, page),
        VIEW_WHOLE, &found);

    *out = found.record;
    return st;
}

/* Sets `f` to the first `want` bytes of a paged string, joined into an ordinary
 * record, because the transaction's temporary state machine cannot read pages.
 * Returns the blob that holds the bytes. */
static struct blob *flatten(struct pass *x, struct slice key, uint32_t want,
                            struct fetched *f)
{
    struct scratch_host_found found;
    struct blob *flat = NULL;
    enum status st;

    *f = (struct fetched){0};
    if (x->context.stop || !pass_record(x, key, VIEW_WHOLE, &found))
        return NULL;
    st = flat_record_new(found.record, want, read_page, x, &flat);
    if (st == STATUS_OK)
        *f = (struct fetched){true,
                              LAYOUT_VALUE_HEADER_BYTES +
                                  record_length(found.record, found.size),
                              blob_slice(flat)};
    else if (st == STATUS_TOO_LARGE)
        script_context_too_large(&x->context);
    else if (st != STATUS_INCOMPLETE) /* INCOMPLETE reruns after a fetch */
        script_context_stop(&x->context, st, NULL);
    return flat;
}

static enum status fetch(struct private_machine *a)
{
    const struct slice *keys = view_keys(&a->step.view);
    const uint32_t *wants = view_wants(&a->step.view);
    unsigned n = a->step.view.asked;
    struct fetched *records = xcalloc(n + 1, sizeof *records);
    struct blob **flat = xcalloc(n + 1, sizeof(struct blob *));
    size_t flat_bytes = 0;
    enum status st;
    bool whole;

    for (unsigned i = 0; i < n; i++) {
        uint32_t least = wants[i] & FETCH_SMALL ? FETCH_SMALL_BYTES
                                                : FETCH_CUT_BYTES;
        struct scratch_host_found found;
        if (pass_record(a->x, keys[i], MAX_OF(wants[i] & ~FETCH_SMALL, least),
                        &found)) {
            records[i] = (struct fetched){true, found.size, found.record};
            a->meets_written |= found.written;
        }
        if (keys[i].data[0] != LAYOUT_DATA ||
            !record_is_paged(records[i].record))
            continue;
        if (flat_bytes >= FLAT_BYTES_MAX)
            script_context_too_large(&a->x->context);
        flat[i] = flatten(a->x, keys[i], wants[i] & ~FETCH_SMALL, &records[i]);
        flat_bytes += records[i].record.size;
    }
    st = machine_fetched(&a->step, records, &whole);
    for (unsigned i = 0; i < n; i++)
        blob_unref(flat[i]);
    free(flat);
    free(records);
    return st;
}

/* Applies the transaction to a temporary state machine, as a log entry that is
 * built in `entry`. `entry` must outlive `a->step`. */
static enum status apply(struct private_machine *a, const struct operation *o,
                         struct buf *entry, struct result *result)
{
    const struct script_run *r = a->x->r;
    struct command c = {.keyspace = r->keyspace, .operation = *o};
    struct entry_writer writer = {0};
    uint64_t clock_ms;
    enum status st;

    c.operation.flags &= ~(uint32_t)OPERATION_ANY_GROUP;
    if (!entry_writer_add(&writer, &c))
        assert(!"a command without a session");
    entry_writer_write(&writer, r->clock_ms,
                       buf_grow(entry, entry_writer_size(&writer)));
    entry_writer_release(&writer);
    entry_mark_level(entry->data, r->level ? r->level : FEATURE_LEVEL);
    memset(a->machine.slots, UINT8_MAX, sizeof a->machine.slots);
    /* Turn on usage counting. It makes the machine read every key that it
     * writes, so that final_state() finds them all. */
    keyspaces_limit(&a->machine.keyspaces,
                    &(struct keyspace_limits){
                        .keyspace = r->keyspace, .changed = 1,
                        .default_ttl_ms = r->default_ttl_ms});
    machine_step_begin(&a->step, &a->machine, r->clock_ms);
    st = machine_needs(&a->machine, &a->step, OWN_INDEX, buf_slice(entry));
    if (st == STATUS_OK)
        st = fetch(a);
    return st ? st
              : machine_apply(&a->machine, &a->step, OWN_INDEX,
                              buf_slice(entry), result, 1, &clock_ms);
}

/* Returns a record's state after the transaction, or NULL if it is absent. */
static const struct view_state *final_state(struct private_machine *a,
                                            uint8_t kind, struct slice key)
{
    struct buf *name = &a->x->name;
    const struct view_row *row;

    buf_clear(name);
    layout_data_key_append(name, a->x->r->keyspace, key);
    name->data[0] = kind;
    row = view_find(&a->step.view, buf_slice(name));
    return row && row->now.present ? &row->now : NULL;
}

static void present_fence(struct private_machine *a, const struct operation *o)
{
    const struct view_state *fence = final_state(a, LAYOUT_FENCE, o->key);
    struct scratch_host_found unused;
    struct pass *x = a->x;

    if (fence)
        script_context_stop(
            &x->context,
            scratch_host_put(x->context.scratch, buf_slice(&x->name),
                             machine_bytes(&a->step, fence->record)),
            NULL);
    x->name.data[0] = LAYOUT_DATA; /* read the key to learn its group */
    pass_record(x, buf_slice(&x->name), 0, &unused);
    x->adds = false;
    split_record(x,
                 &(struct operation){.op = OP_GET, .key = o->key,
                                     .flags = OPERATION_IF_FENCE,
                                     .fence = o->fence},
                 1);
}

/* Turns one of the transaction's changes into a command for the key's group.
 * Intermediate states are invisible, so it uses the key's final deadline. */
static void change_key(struct private_machine *a, const struct change *change)
{
    const struct view_state *now = final_state(a, LAYOUT_DATA, change->key);
    struct assign_head head = {
        .type = change->kind == CHANGE_PUT ? LAYOUT_TYPE_BYTES : ASSIGN_ABSENT,
        .first = true, .events = {change->key_event, change->then}};
    struct slice words[] = {slice_str(""), change->key, {0}, change->value};
    struct call_words w = {call_kind(CALL_ASSIGN), words, 4};
    struct buf bytes = {0}, answer = {0};
    struct layout_value v;
    char text[24];

    if (now && !layout_value_parse(machine_bytes(&a->step, now->record), &v))
        head.deadline = now->moved ? now->deadline : v.expire_at_ms;
    assign_head_encode(&head, &bytes);
    words[2] = buf_slice(&bytes);
    if (change->kind == CHANGE_DEED) {
        snprintf(text, sizeof text, "%" PRIu64, head.deadline);
        words[2] = slice_str(text);
        w.kind = call_kind(head.deadline ? CALL_PEXPIREAT : CALL_PERSIST);
        w.n = head.deadline ? 3 : 2;
    }
    /* Refuse to copy a collection. */
    if (change->kind == CHANGE_PUT && change->type)
        script_context_stop(&a->x->context, STATUS_WRONG_TYPE, NULL);
    else
        script_context_call(&a->x->context, &w, 0, &answer);
    buf_release(&bytes);
    buf_release(&answer);
}

/* Returns true if the reply to one of the operations has `version`. */
static bool reports(const struct buf *replies, uint64_t version)
{
    for (size_t at = 4; at < replies->size;
         at += 4 + get_u32(replies->data + at))
        if (get_u64(replies->data + at + 4 + REPLY_VERSION_AT) == version)
            return true;
    return false;
}

/* Returns the mark of the version that the transaction leaves the key of `o`
 * with. `marks` has that of each change. */
static uint64_t final_mark(struct private_machine *a, const struct operation *o,
                           const uint64_t *marks)
{
    const struct slice key = operation_has_target(o->op) ? o->value : o->key;
    const struct made_change *made = a->step.made;

    for (unsigned i = a->step.n_made; i-- > 0;)
        if (made[i].kind != CHANGE_DEED && slice_equal(made[i].key, key))
            return marks[i];
    /* It has deleted an absent key, or an earlier part has written it. */
    return split_mark(a->x, key);
}

/* Replaces the versions of written keys in the replies by marks, or by 0 if
 * `marks` is NULL. Returns the first replacement. */
static uint64_t replace_versions(struct private_machine *a,
                                 const struct operation *o,
                                 const uint64_t *marks, struct buf *replies)
{
    struct operation inner;
    struct transaction t;
    uint64_t first = 0;
    size_t at = 4;

    if (transaction_decode(o->value, &t) != STATUS_OK)
        assert(!"a transaction that has just run");
    for (unsigned i = 0; !operation_decode(&t.operations, &inner); i++) {
        if ((i < t.n_then) != replies->data[0])
            continue;
        uint8_t *version = replies->data + at + 4 + REPLY_VERSION_AT;
        const bool is_earlier = get_u64(version) == SCRATCH_HOST_VERSION;
        if (is_earlier || get_u64(version) == OWN_VERSION) {
            put_u64(version, marks ? final_mark(a, &inner, marks) : 0);
            first = first ? first : get_u64(version);
        }
        /* Segments may commit apart, and any of them may have the write. */
        if (is_earlier && version_mark_decode(get_u64(version)).segment)
            script_context_stop(&a->x->context, STATUS_TOO_LARGE, NULL);
        at += 4 + get_u32(replies->data + at);
    }
    return first;
}

/* Returns true if the transaction compares versions with < or >. A key written
 * earlier in the batch has no version yet, which still allows a test for
 * equality, but not for order. */
static bool orders_versions(const struct operation *o)
{
    struct transaction t;
    struct compare c;

    if (transaction_decode(o->value, &t) != STATUS_OK)
        return false;
    while (t.n_compares-- && transaction_compare(&t.compares, &c) == STATUS_OK)
        if (c.what == COMPARE_VERSION && c.relation > RELATION_NOT_EQUAL)
            return true;
    return false;
}

/* Like transact_run(), without commands. `value` must be empty. */
static bool run_part(struct pass *x, const struct operation *o,
                     struct buf *value, struct operation_reply *reply)
{
    struct private_machine *a = xmalloc(sizeof *a);
    struct result result = {0};
    struct buf entry = {0};
    const struct change *changes;
    uint64_t *marks;
    unsigned n;
    bool known, wrote;

    a->x = x;
    a->meets_written = false;
    machine_init(&a->machine, 1);
    machine_step_init(&a->step, x->r->seed);
    script_context_stop(&x->context, apply(a, o, &entry, &result), NULL);
    *reply = machine_reply(&a->step, &result);
    reply->version = 0;
    buf_append(value, reply->value.data, reply->value.size);
    /* The version of a key that an earlier transaction of the round has written
     * is not known yet. In the first one, such a write is its own. */
    wrote = reports(value, SCRATCH_HOST_VERSION);
    known = !(wrote && x->place) && !(a->meets_written && orders_versions(o));
    wrote = known && (wrote || reports(value, OWN_VERSION));
    x->marks |= wrote && txn_run_has_level(x->r, LEVEL_OF_COMMIT_VERSIONS);
    if (o->flags & OPERATION_IF_FENCE && result.status != STATUS_FENCED)
        present_fence(a, o);
    changes = machine_changes(&a->step, &n);
    marks = x->marks && wrote ? xcalloc(n + 1, sizeof *marks) : NULL;
    for (unsigned i = 0; i < n && !x->context.stop; i++) {
        change_key(a, &changes[i]);
        if (marks)
            marks[i] = split_mark(x, changes[i].key);
    }
    if (wrote)
        reply->version = replace_versions(a, o, marks, value);
    free(marks);
    machine_step_release(&a->step);
    machine_release(&a->machine);
    buf_release(&entry);
    free(a);
    return known;
}

/* ---- with Redis commands ---- */

/* Runs the fence and the compares of `o`, which is `t`. */
static bool run_conditions(struct pass *x, const struct operation *o,
                           const struct transaction *t, struct buf *value,
                           struct operation_reply *reply)
{
    const struct compare always = {COMPARE_VERSION, RELATION_NOT_EQUAL, o->key,
                                   OWN_VERSION};
    struct operation part = *o;
    struct buf bytes = {0};
    bool known;

    transaction_begin(&bytes, MAX_OF(t->n_compares, 1u), 0, 0);
    buf_append(&bytes, t->compares.at,
               (size_t)(t->operations.at - t->compares.at));
    if (!t->n_compares) /* an empty transaction is invalid */
        transaction_compare_encode(&bytes, &always);
    part.value = buf_slice(&bytes);
    known = run_part(x, &part, value, reply);
    buf_release(&bytes);
    return known;
}

/* Moves the leading native operations of `list`, at most `most`, into a new
 * transaction. Returns their number. */
static unsigned take_part(struct reader *list, unsigned most, struct buf *part)
{
    struct reader next = *list;
    struct operation o;
    unsigned n = 0;

    buf_clear(part);
    transaction_begin(part, 0, 0, 0);
    for (; n < most && !operation_decode(&next, &o) &&
           !operation_has_calls(o.op);
         n++, *list = next)
        operation_encode(&o, part);
    put_u16(part->data + 2, (uint16_t)n);
    return n;
}

static bool find_written(void *place, uint32_t at, unsigned use)
{
    *(uint32_t *)place = at;
    return !(use & USE_WRITE);
}

/* Runs the next command of `list`. If it fails, `answer` has its error. */
static struct operation_reply run_command(struct pass *x, struct reader *list,
                                          struct buf *answer)
{
    struct script_context *c = &x->context;
    struct operation_reply r = {.has_value = true, .clock = c->clock_ms};
    const struct slice code = slice_str("WRONGTYPE");
    const uint32_t writes = x->calls;
    struct answer_item item = {0};
    struct buf room = {0};
    struct call_words w;
    struct operation o;
    uint32_t written;

    if (operation_decode(list, &o) || call_decode(&o, &room, &w))
        assert(!"a command that was not checked");
    script_context_call(c, &w, (uint32_t)rng_next(&c->rng), answer);
    r.value = buf_slice(answer);
    struct reader in = reader_of(r.value);
    if (!answer_read(&in, &item) && item.kind == ANSWER_ERROR)
        r.status = slice_equal(slice_of(item.bytes.data,
                                        MIN_OF(item.bytes.size, code.size)),
                               code)
                       ? STATUS_WRONG_TYPE
                       : STATUS_INVALID;
    else if (x->calls != writes && !call_keys(&w, find_written, &written))
        r.version = split_mark(x, w.words[written]);
    buf_release(&room);
    return r;
}

/* Runs `n` operations, and appends their replies to `value`. If one fails,
 * `value` and `reply` become its own. */
static bool run_list(struct pass *x, struct reader list, unsigned n,
                     struct buf *value, struct operation_reply *reply)
{
    struct operation o = {.op = OP_TRANSACT,
                          .key = x->r->tasks[x->task].operation->key};
    struct buf part = {0}, out = {0};
    bool known = true;

    for (unsigned place = 0; place < n && known && !reply->status &&
                             script_context_may_continue(&x->context);) {
        const unsigned natives = take_part(&list, n - place, &part);
        struct operation_reply r;
        buf_clear(&out);
        o.value = buf_slice(&part);
        if (natives)
            known = run_part(x, &o, &out, &r);
        else
            r = run_command(x, &list, &out);
        if (r.status || x->context.stop) {
            *reply = r;
            reply->argument += place;
            buf_clear(value);
            buf_append(value, out.data, out.size);
        } else if (natives) {
            buf_append(value, out.data + 4, out.size - 4);
        } else {
            buf_u32(value, (uint32_t)operation_reply_bytes(&r));
            operation_reply_encode(&r, value);
        }
        reply->version = reply->version ? reply->version : r.version;
        if (value->size > VALUE_BYTES_MAX)
            script_context_too_large(&x->context);
        place += MAX_OF(natives, 1u);
    }
    buf_release(&part);
    buf_release(&out);
    return known;
}

static bool run_with_commands(struct pass *x, const struct operation *o,
                              struct buf *value, struct operation_reply *reply)
{
    struct operation skipped;
    struct transaction t;
    struct buf unused = {0};

    if (transaction_decode(o->value, &t) != STATUS_OK)
        assert(!"a transaction that was not checked");
    x->marks = true;
    if (!run_conditions(x, o, &t, value, reply))
        return false;
    if (reply->status || x->context.stop)
        return true;
    const bool holds = value->data[0];
    const unsigned n = holds ? t.n_then : t.n_else;
    struct reader list = t.operations;
    for (unsigned i = 0; !holds && i < t.n_then; i++)
        (void)operation_decode(&list, &skipped);
    put_u16(value->data + 2, (uint16_t)n);
    if (!run_list(x, list, n, value, reply))
        return false;
    if (!reply->status || x->context.stop)
        return true;
    /* Undo all but the fence, which counts whatever comes of it. */
    x->context.forget_calls(&x->context);
    scratch_host_undo_script(x->context.scratch);
    if (o->flags & OPERATION_IF_FENCE)
        run_conditions(x, o, &t, &unused, &(struct operation_reply){0});
    buf_release(&unused);
    return true;
}

bool transact_run(struct pass *x, const struct operation *o, struct buf *value,
                  struct operation_reply *reply)
{
    const bool known = transaction_has_calls(o)
                           ? run_with_commands(x, o, value, reply)
                           : run_part(x, o, value, reply);

    if (reply->version)
        buf_u64(value, x->r->seed);
    return known;
}
