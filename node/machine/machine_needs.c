/* machine_needs.c - which keys a command has to know, and how much of them.
 *
 * A plain set needs nothing, unless the record that it overwrites may have
 * expired without having been swept: then watchers have to see that first.
 * Whether it may have is asked of a filter (due_filter.h), which replicas
 * need not agree on: it only ever makes one look in vain. So such a key is
 * named behind all others of its entry: what is named late may be cut off, and
 * what is cut off has to be the same everywhere. */
#include "node/machine/machine_state.h"

#include <assert.h>

#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/slot.h"

static const uint32_t header = LAYOUT_VALUE_HEADER_BYTES;

bool machine_blind(const struct operation *o, uint64_t clock_ms)
{
    const uint32_t free_flags =
        OPERATION_TTL | OPERATION_DEADLINE | OPERATION_ONCE;

    return o->op == OP_SET && !(o->flags & ~free_flags) &&
           !machine_due(o, clock_ms);
}

/* Bytes of the record that `o` has to know. */
static uint32_t wanted(const struct operation *o)
{
    uint32_t want = machine_operation(o->op)->want;

    if (machine_whole(o))
        return VIEW_WHOLE;
    want = header + (want == VIEW_WHOLE ? 0 : want);
    if (o->flags & OPERATION_IF_VALUE)
        want = MAX_OF(want, (header + (uint32_t)o->if_value.size) |
                                (want & FETCH_SMALL));
    return want;
}

/* A later plain set in this step may meet this deadline. */
static void expect_deadline(struct machine_step *s, const struct operation *o,
                            uint64_t default_ttl_ms)
{
    uint64_t deadline = machine_deadline(
        o, s->needs_clock_ms,
        default_ttl_ms ? s->needs_clock_ms + default_ttl_ms : 0);

    if (deadline && deadline < s->needs_due)
        s->needs_due = deadline;
}

void machine_need_data(struct machine_step *s, uint32_t keyspace,
                       struct slice key, uint32_t want)
{
    view_need(&s->view, machine_data_key(s, keyspace, key), want);
    machine_remember_need(s, buf_slice(&s->key));
}

/* Whatever is done with this key may write its record, if only because that has
 * expired. */
static void note_written(struct machine *m, struct machine_step *s,
                         uint32_t keyspace, struct slice key)
{
    if (m->written.slots)
        written_note(&m->written, machine_data_key(s, keyspace, key),
                     s->needs_index);
}

bool machine_owns_key(const struct machine *m, uint32_t keyspace,
                      struct slice route, struct slice key)
{
    if (PLANTED(APART_ALL_THE_SAME))
        keyspace = 0;
    return slice_equal(key, route) || machine_owns(m, slot_in(keyspace, key));
}

/* The second key of a copy: only whether it is there. */
static void need_target(struct machine *m, struct machine_step *s,
                        uint32_t keyspace, const struct operation *o)
{
    if (!machine_owns_key(m, keyspace, o->key, o->value))
        return;
    note_written(m, s, keyspace, o->value);
    machine_need_data(s, keyspace, o->value, header);
}

/* Returns true if an earlier command of the step may have given the key a
 * deadline that has passed. The filter does not have such deadlines yet. */
static bool is_due_within_step(const struct machine *m, struct machine_step *s,
                               uint32_t keyspace, struct slice key)
{
    return s->needs_due <= s->needs_clock_ms &&
           written_behind(&m->written, machine_data_key(s, keyspace, key),
                          s->needs_first - 1);
}

static bool plain_set_reads(const struct machine *m,
                            const struct machine_step *s, struct slice key)
{
    const struct expiry *x = &m->expiry;

    return s->needs_rewritten ||
           (x->next_due != UINT64_MAX &&
            (due_filter_matches(&x->soon, key, x->next_due,
                                s->needs_clock_ms) ||
             expiry_sample(x, key, s->view.seed + s->needs_index)));
}

/* Returns true if the other plain sets verify that they had no need to read. */
static bool plain_sets_check(const struct machine *m,
                             const struct machine_step *s)
{
    return invariants_enabled &&
           MIN_OF(m->expiry.next_due, s->needs_due) <= s->needs_clock_ms;
}

enum status machine_need(struct machine *m, struct machine_step *s,
                         uint32_t keyspace, const struct operation *o)
{
    bool blind = machine_blind(o, s->needs_clock_ms);

    if (s->needs_late) {
        if (blind && plain_set_reads(m, s, o->key))
            view_need(&s->view, machine_data_key(s, keyspace, o->key), header);
        else if (blind && plain_sets_check(m, s))
            view_check(&s->view, machine_data_key(s, keyspace, o->key), header);
        return STATUS_OK;
    }
    s->needs_rewritten |= blind && is_due_within_step(m, s, keyspace, o->key);
    note_written(m, s, keyspace, o->key);
    /* A counted keyspace has to know what there was. */
    if (blind && (s->needs_all || machine_counted(m, keyspace)))
        machine_need_data(s, keyspace, o->key, header);
    if (o->op != OP_GET)
        expect_deadline(s, o, machine_default_ttl(m, keyspace));
    if (operation_has_target(o->op))
        need_target(m, s, keyspace, o);
    if (!blind)
        machine_need_data(s, keyspace, o->key, wanted(o));
    else if (machine_needs_previous(s, keyspace))
        machine_remember_need(s, machine_data_key(s, keyspace, o->key));
    else if (!s->needs_more)
        s->needs_more = plain_set_reads(m, s, o->key) || plain_sets_check(m, s);
    return STATUS_OK;
}

enum status machine_transact_need(struct machine *m, struct machine_step *s,
                                  uint32_t keyspace, const struct operation *o)
{
    struct transaction t;
    struct compare compare;
    struct operation inside;

    if (transaction_decode(o->value, &t) != STATUS_OK)
        return STATUS_CORRUPT;
    for (unsigned i = 0; i < t.n_compares; i++) {
        uint32_t want = header;
        if (transaction_compare(&t.compares, &compare) != STATUS_OK)
            return STATUS_CORRUPT;
        if (compare.what == COMPARE_VALUE)
            want += (uint32_t)compare.value.size;
        if (compare.what == COMPARE_NUMBER)
            want += NUMBER_TEXT_MAX;
        if (!machine_owns_key(m, keyspace, o->key, compare.key))
            continue;
        note_written(m, s, keyspace, compare.key);
        machine_need_data(s, keyspace, compare.key, want);
    }
    for (unsigned i = 0; i < t.n_then + t.n_else; i++) {
        enum status st = operation_decode(&t.operations, &inside);
        if (st != STATUS_OK)
            return STATUS_CORRUPT;
        if (machine_owns_key(m, keyspace, o->key, inside.key))
            st = machine_operation(inside.op)->need(m, s, keyspace, &inside);
        if (st != STATUS_OK)
            return st;
    }
    return STATUS_OK;
}

bool machine_cut_alone(struct machine *m, struct machine_step *s,
                       uint32_t keyspace, const struct operation *o)
{
    struct machine_step alone;
    const struct slice *keys;
    size_t sum = 0;
    bool cut = false;

    machine_step_init(&alone, s->view.seed);
    alone.needs_index = s->needs_index;
    alone.needs_events = &m->events;
    alone.needs_clock_ms = s->clock_ms;
    alone.needs_due = UINT64_MAX;
    machine_fence_need(&alone, keyspace, o);
    if (machine_transact_need(m, &alone, keyspace, o) != STATUS_OK)
        assert(!"a transaction that was read before");
    keys = view_keys(&alone.view);
    /* The rule of event.h, struct fetched. */
    for (unsigned i = 0; i < alone.view.needed && !cut; i++) {
        const struct view_row *row = view_find(&s->view, keys[i]);
        size_t bytes = row && row->now.present
                           ? fetch_wanted(row->now.size,
                                          view_wants(&alone.view)[i])
                           : 0;
        cut = sum >= s->bytes_max && bytes > FETCH_CUT_BYTES;
        sum += bytes;
    }
    machine_step_release(&alone);
    return cut;
}

enum status machine_asked(const struct machine *m, const struct operation *o)
{
    enum status st = operation_check_logged(o);

    (void)m;
    if (o->flags & OPERATION_ANY_GROUP) /* never in a log */
        return STATUS_WRONG_VERSION;
    /* An op that is not for clients, or what a newer program may allow. */
    return st == STATUS_BAD_MESSAGE || st == STATUS_INVALID
               ? STATUS_WRONG_VERSION
               : st;
}

static enum status name_command(struct machine *m, struct machine_step *s,
                                const struct command *c)
{
    const struct operation *o = &c->operation;
    const struct machine_operation *row = machine_operation(o->op);
    enum status st = STATUS_OK;

    if (!(row->logs & (m->group ? LOG_DATA : LOG_META)))
        return STATUS_WRONG_VERSION;
    if (row->known)
        st = row->known(m, o);
    if (st == STATUS_WRONG_VERSION)
        return st;
    if (st != STATUS_OK) { /* no door let it in; all refuse it */
        s->refuses = true;
        return STATUS_OK;
    }
    s->needs_each |= row->scope == OF_GROUP;
    if (row->scope == OF_GROUP ? s->needs_late : !machine_owns(m, c->slot))
        return STATUS_OK;
    if (row->scope == OF_KEY)
        machine_fence_need(s, c->keyspace, o);
    return row->need ? row->need(m, s, c->keyspace, o) : STATUS_OK;
}

/* Go over the entry's commands. */
static enum status name(struct machine *m, struct machine_step *s,
                        struct slice entry)
{
    struct entry_reader r = entry_reader_of(entry);
    struct command c;

    while (entry_next(&r, &c)) {
        enum status st = m->group && machine_is_part(m, s, &c.operation)
                             ? STATUS_OK
                             : name_command(m, s, &c);
        if (st != STATUS_OK)
            return st;
    }
    return r.status;
}

enum status machine_needs(struct machine *m, struct machine_step *s,
                          uint64_t index, struct slice entry)
{
    enum status st;

    s->needs_index = index;
    s->needs_events = &m->events;
    if (!s->needs_first)
        s->needs_first = index;
    s->needs_clock_ms =
        MAX_OF(s->needs_clock_ms, entry_reader_of(entry).clock_ms);
    s->needs_more = s->needs_rewritten = s->needs_late = false;
    s->needs_previous = s->needs_remember > s->needs_clock_ms;
    st = name(m, s, entry);
    if (st != STATUS_OK || !s->needs_more)
        return st;
    s->needs_late = true; /* now what may be due */
    return name(m, s, entry);
}
