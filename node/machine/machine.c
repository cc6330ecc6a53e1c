/* machine.c - the state, entries and commands; records put and removed. */
#include "node/machine/history/history.h"
#include "node/machine/machine_state.h"
#include "node/machine/ops/machine_assemble.h"
#include "node/machine/ops/machine_once.h"
#include "node/machine/standby/read_only.h"
#include "proto/base/planted.h"

#include <assert.h>
#include <stdlib.h>

void machine_init(struct machine *m, uint32_t group)
{
    *m = (struct machine){.group = group};
    sessions_init(&m->sessions, 0);
    expiry_init(&m->expiry);
    machine_number_locale();
}

void machine_release(struct machine *m)
{
    map_free(m->map);
    m->map = NULL;
    buf_release(&m->access);
    sessions_release(&m->sessions);
    keyspaces_release(&m->keyspaces);
    expiry_release(&m->expiry);
    written_release(&m->written);
    parts_clear(&m->parts);
    locks_release(&m->locks);
    move_release(&m->move);
    history_clear(m);
    buf_release(&m->verify.from);
}

void machine_step_init(struct machine_step *s, uint64_t seed)
{
    *s = (struct machine_step){.bytes_max = VIEW_BYTES_MAX};
    view_init(&s->view, seed);
}

void machine_step_release(struct machine_step *s)
{
    assert(!machine_is_paused(s));
    write_set_release(&s->set);
    write_set_release(&s->images);
    view_release(&s->view);
    buf_release(&s->key);
    buf_release(&s->out);
    buf_release(&s->replies);
    free(s->made);
    free(s->changes);
    free(s->saved);
    gathered_free(s->joined);
    machine_calls_free(s->calling);
    machine_assemble_clear(&s->assembly);
}

static void keep_little(struct buf *b)
{
    buf_clear(b);
    if (b->cap > VIEW_KEEP_BYTES)
        buf_release(b);
}

void machine_step_begin(struct machine_step *s, const struct machine *m,
                        uint64_t clock_ms)
{
    assert(!machine_is_paused(s));
    write_set_clear(&s->set);
    s->uncounted = 0;
    view_clear(&s->view);
    keep_little(&s->out);
    keep_little(&s->replies);
    gathered_free(s->joined);
    s->joined = NULL;
    s->n_made = s->needs_calls = 0;
    if (s->cap_made * sizeof *s->made > VIEW_KEEP_BYTES) {
        free(s->made);
        free(s->changes);
        s->made = NULL;
        s->changes = NULL;
        s->cap_made = s->cap_changes = 0;
    }
    s->needs_clock_ms = s->clock_ms = clock_ms;
    s->needs_due = UINT64_MAX;
    s->needs_first = 0;
    s->needs_remember = m->remember_until;
    s->needs_events = &m->events;
    s->due_min = UINT64_MAX;
    s->needs_all = s->needs_commit = s->refuses = false;
    s->map_changed = s->asked = s->ends = s->moved = s->gained = false;
    s->reowned = s->anew = false;
    s->waits = s->unwritten = s->needs_each = false;
    if (s->calling) {
        machine_calls_clear(s->calling);
        machine_assemble_clear(&s->assembly);
    }
}

/* ---- what the step knows ---- */

struct slice machine_bytes(const struct machine_step *s, struct piece p)
{
    switch (p.where) {
    case PIECE_NONE:
        break;
    case PIECE_AT:
        return slice_of(p.data, p.size);
    case PIECE_SET:
        return slice_of(s->set.records.data + p.offset, p.size);
    case PIECE_OUT:
        return slice_of(s->out.data + p.offset, p.size);
    }
    return slice_of("", 0);
}

struct operation_reply machine_reply(const struct machine_step *s,
                                     const struct result *r)
{
    return (struct operation_reply){
        .status = r->status,
        .has_value = r->value.where != PIECE_NONE,
        .repeated = r->repeated,
        .value = machine_bytes(s, r->value),
        .version = r->version,
        .expire_at = r->expire_at,
        .clock = r->clock,
        .argument = r->argument,
    };
}

static enum status check_record(const struct machine_step *s,
                                const struct view_row *r)
{
    struct slice record = machine_bytes(s, r->now.record);
    struct layout_fence f;

    if (!r->now.present)
        return STATUS_OK;
    switch (s->view.bytes.data[r->offset]) {
    case LAYOUT_DATA:
        return layout_value_check(record);
    case LAYOUT_FENCE:
        return layout_fence_parse(record, &f);
    default:
        return STATUS_OK;
    }
}

enum status machine_fetched(struct machine_step *s,
                            const struct fetched *records, bool *whole)
{
    *whole = view_fill(&s->view, records);
    for (unsigned i = 0; i < s->view.n; i++) {
        enum status st = check_record(s, &s->view.rows[i]);
        if (st != STATUS_OK)
            return st;
    }
    return STATUS_OK;
}

bool machine_step_full(const struct machine_step *s)
{
    return s->ends || (s->calling && machine_calls_full(s)) ||
           view_fetched_bytes(&s->view) + write_set_bytes(&s->set) +
                   s->out.size >
               s->bytes_max;
}

static size_t write_max(const struct machine_step *s)
{
    return (size_t)MACHINE_WRITE_MAX / VIEW_BYTES_MAX * s->bytes_max +
           value_limit_room(s->entry.limit.peak_steps);
}

/* Without the values of plain sets that came in parts: no release counts them,
 * and replicas of two releases have to refuse the same. */
static size_t counted(const struct machine_step *s)
{
    return write_set_bytes(&s->set) - s->uncounted;
}

bool machine_room(struct machine_step *s, size_t size)
{
    if (s->saving &&
        s->set.records.size - s->transact_set + size > write_max(s))
        s->over_room = true;
    return counted(s) - s->entry_set + size <= write_max(s);
}

bool machine_reply_room(const struct machine_step *s, size_t size)
{
    return s->out.size - s->entry_out + size <= write_max(s);
}

struct slice machine_data_key(struct machine_step *s, uint32_t keyspace,
                              struct slice key)
{
    buf_clear(&s->key);
    layout_data_key_append(&s->key, keyspace, key);
    return buf_slice(&s->key);
}

void machine_current(struct doing *d, struct slice key, struct current *out)
{
    struct machine_step *s = d->s;
    struct view_row *row =
        view_find(&s->view, machine_data_key(s, d->keyspace, key));

    assert(row); /* machine_needs() named it */
    *out = (struct current){.row = row};
    if (!row->now.present)
        return;
    out->present = true;
    out->size = row->now.size - LAYOUT_VALUE_HEADER_BYTES;
    out->value = row->now.record;
    out->value.size -= LAYOUT_VALUE_HEADER_BYTES;
    if (out->value.where == PIECE_AT)
        out->value.data += LAYOUT_VALUE_HEADER_BYTES;
    else
        out->value.offset += LAYOUT_VALUE_HEADER_BYTES;
    out->cut = out->value.size < out->size;
    /* machine_fetched() has looked at those of the store. */
    if (layout_value_parse(machine_bytes(s, row->now.record), &out->v) ||
        (out->v.type &&
         layout_collection_parse(out->v.flags, out->v.bytes, &out->holds)))
        assert(!"a record that was not checked");
    if (row->now.moved)
        out->v.expire_at_ms = row->now.deadline;
    out->fields_due = layout_fields_due(out->v.flags, out->v.bytes);
    if (!layout_value_expired(&out->v, s->clock_ms) ||
        PLANTED(EXPIRED_IS_THERE))
        return;
    if (gate_is_open(&d->m->gate, s->clock_ms) ||
        PLANTED(READ_DELETES_EXPIRED) || PLANTED(STANDBY_SWEEPS))
        machine_expired(d, key, out);
    *out = (struct current){.row = row};
}

void machine_touch(struct machine_step *s, const struct view_row *row)
{
    if (!s->saving)
        return;
    if (s->n_saved == s->cap_saved) {
        s->cap_saved = s->cap_saved ? s->cap_saved * 2 : 16;
        s->saved = xrealloc(s->saved, s->cap_saved * sizeof *s->saved);
    }
    s->saved[s->n_saved++] =
        (struct saved_row){(uint32_t)(row - s->view.rows), row->now};
}

/* ---- records and changes ---- */

/* As machine_put(), of any type; it has been counted. */
static uint8_t *put(struct doing *d, struct slice key, struct view_row *row,
                    uint64_t old_deadline, const struct layout_value *v,
                    size_t size, struct piece *value)
{
    struct machine_step *s = d->s;
    size_t key_size = LAYOUT_DATA_PREFIX_BYTES + key.size;
    size_t record = LAYOUT_VALUE_HEADER_BYTES + size;
    uint8_t *at;

    machine_due_move(d, key, old_deadline, v->expire_at_ms);
    at = write_set_put_in_place(&s->set, key_size, record);
    layout_data_key(at, d->keyspace, key);
    layout_value_header(at + key_size, v);
    *value = (struct piece){.where = PIECE_SET, .size = (uint32_t)size,
                            .offset = s->set.records.size - size};
    if (row && !PLANTED(OWN_WRITES_UNSEEN)) {
        machine_touch(s, row);
        row->now = (struct view_state){
            .present = true,
            .size = (uint32_t)record,
            .record = {.where = PIECE_SET, .size = (uint32_t)record,
                       .offset = s->set.records.size - record},
        };
    }
    return at + key_size + LAYOUT_VALUE_HEADER_BYTES;
}

uint8_t *machine_put(struct doing *d, struct slice key, struct view_row *row,
                     uint64_t old_deadline, uint64_t version,
                     uint64_t deadline, size_t size, struct piece *value)
{
    struct layout_value v = {.type = LAYOUT_TYPE_BYTES, .version = version,
                             .expire_at_ms = deadline};

    machine_count(d, key, row, (long)size, version, deadline);
    return put(d, key, row, old_deadline, &v, size, value);
}

void machine_put_same(struct doing *d, struct slice key, struct view_row *row,
                      uint64_t old_deadline, uint64_t version,
                      uint64_t deadline, const struct current *from,
                      struct piece *value)
{
    struct layout_value v = {.type = from->v.type, .flags = from->v.flags,
                             .version = version, .expire_at_ms = deadline};
    uint8_t *at;

    if (from->assembled)
        v = (struct layout_value){.version = version, .expire_at_ms = deadline};
    machine_count(d, key, row, (long)current_weight(from), version, deadline);
    at = put(d, key, row, old_deadline, &v, from->size, value);
    if (from->size) /* it may have moved just now */
        memcpy(at, machine_bytes(d->s, from->value).data, from->size);
    if (v.type)
        *value = (struct piece){0};
}

/* In the gap before a value that came in parts. */
static void put_joined(struct doing *d, struct slice key, struct view_row *row,
                       uint64_t old_deadline, uint64_t version,
                       uint64_t deadline, struct slice bytes)
{
    struct layout_value v = {.type = LAYOUT_TYPE_BYTES, .version = version,
                             .expire_at_ms = deadline};
    uint8_t *at = d->joined->data;
    uint32_t size = (uint32_t)bytes.size + LAYOUT_VALUE_HEADER_BYTES;

    machine_count(d, key, row, (long)bytes.size, version, deadline);
    machine_due_move(d, key, old_deadline, deadline);
    assert(at + LAYOUT_VALUE_HEADER_BYTES == bytes.data);
    layout_value_header(at, &v);
    write_set_put_far(&d->s->set, machine_data_key(d->s, d->keyspace, key),
                      slice_of(at, size), d->joined);
    if (!row)
        return;
    machine_touch(d->s, row);
    row->now = (struct view_state){
        .present = true, .size = size,
        .record = {.where = PIECE_AT, .size = size, .data = at}};
}

void machine_put_value(struct doing *d, struct slice key, struct view_row *row,
                       uint64_t old_deadline, uint64_t version,
                       uint64_t deadline, struct slice bytes,
                       struct piece *value)
{
    uint8_t *at;

    if (d->joined) {
        put_joined(d, key, row, old_deadline, version, deadline, bytes);
        *value = (struct piece){.where = PIECE_AT,
                                .size = (uint32_t)bytes.size,
                                .data = bytes.data};
        return;
    }
    at = machine_put(d, key, row, old_deadline, version, deadline, bytes.size,
                     value);
    if (bytes.size)
        memcpy(at, bytes.data, bytes.size);
}

void machine_remove(struct doing *d, struct slice key, struct view_row *row,
                    uint64_t old_deadline)
{
    struct machine_step *s = d->s;

    machine_count(d, key, row, -1, 0, 0);
    if (old_deadline)
        machine_due_drop(d, LAYOUT_DATA, key, old_deadline);
    write_set_delete(&s->set, machine_data_key(s, d->keyspace, key));
    if (row) {
        machine_touch(s, row);
        row->now = (struct view_state){.present = false};
    }
}

struct piece machine_record(const struct current *c)
{
    struct piece p = c->value;

    if (p.where == PIECE_NONE || c->cut)
        return (struct piece){0};
    p.size += LAYOUT_VALUE_HEADER_BYTES;
    if (p.where == PIECE_AT)
        p.data -= LAYOUT_VALUE_HEADER_BYTES;
    else
        p.offset -= LAYOUT_VALUE_HEADER_BYTES;
    return p;
}

struct made_change *machine_change(struct doing *d, enum change_kind kind,
                                   struct slice key, struct piece value,
                                   const struct current *before)
{
    const unsigned content = machine_content(d);
    struct machine_step *s = d->s;
    struct made_change *c;

    if (s->n_made == s->cap_made) {
        s->cap_made = s->cap_made ? s->cap_made * 2 : 64;
        s->made = xrealloc(s->made, s->cap_made * sizeof *s->made);
    }
    c = &s->made[s->n_made++];
    *c = (struct made_change){.kind = kind,
                              .keyspace = d->keyspace,
                              .key = key,
                              .value = value,
                              .version = d->version,
                              .key_event = kind == CHANGE_PUT ? KEY_EVENT_SET
                                           : kind == CHANGE_DELETE
                                               ? KEY_EVENT_DEL
                                               : KEY_EVENT_EXPIRED};
    c->notes = content & CONTENT_DOCUMENTS ? WATCH_LISTED : 0;
    if (d->m->locks.n && machine_is_committing(d))
        c->notes |= WATCH_CONTINUED;
    if (!(content & CONTENT_PREVIOUS) || !before)
        return c; /* nobody asks; what is known of it by chance is not told */
    if (!before->present) {
        c->flags = WATCH_HAD_NOTHING;
    } else if (before->v.type == LAYOUT_TYPE_PAGED && !before->assembled) {
        c->flags = WATCH_HAD_LARGE; /* until machine_assemble_previous() */
        c->previous = before->value;
        s->assembly.has_previous |= c->previous.where != PIECE_NONE;
    } else if (before->v.type == LAYOUT_TYPE_JSON) {
        c->flags = WATCH_HAD_LARGE; /* likewise */
        c->notes |= WATCH_HAD_DOCUMENT;
        if (content & CONTENT_DOCUMENTS)
            c->previous = machine_record(before);
        s->assembly.has_previous |= c->previous.where != PIECE_NONE;
    } else if (layout_public_type(before->v.type) ||
               before->value.size < before->size ||
               before->size > WATCH_PREVIOUS_BYTES_MAX) {
        c->flags = WATCH_HAD_LARGE;
    } else {
        c->flags = WATCH_HAD_PREVIOUS;
        c->previous = before->value;
    }
    return c;
}

void machine_key_event(struct doing *d, struct slice key, uint8_t type,
                  enum key_event key_event)
{
    struct made_change *c =
        machine_change(d, CHANGE_DEED, key, (struct piece){0}, NULL);

    c->key_event = (uint8_t)key_event;
    c->type = layout_public_type(type);
}

const struct change *machine_changes(struct machine_step *s, unsigned *n)
{
    *n = s->n_made;
    if (s->cap_changes < s->n_made) {
        s->cap_changes = s->cap_made;
        s->changes =
            xrealloc(s->changes, s->cap_changes * sizeof *s->changes);
    }
    for (unsigned i = 0; i < s->n_made; i++) {
        const struct made_change *c = &s->made[i];
        s->changes[i] = (struct change){
            .kind = c->kind,
            .flags = c->flags,
            .keyspace = c->keyspace,
            .key = c->key,
            .value = machine_bytes(s, c->value),
            .previous = machine_bytes(s, c->previous),
            .version = c->version,
            .key_event = c->key_event,
            .then = c->then,
            .type = c->type,
            .notes = c->notes,
        };
    }
    return s->changes;
}

/* ---- commands ---- */

void machine_run(struct doing *d, const struct operation *o, struct result *r)
{
    const struct machine_operation *row = machine_operation(o->op);

    /* machine_once_first() refuses a write with an ID, unless it has run. */
    if (!gate_is_open(&d->m->gate, d->s->clock_ms) && !read_only_admits(d, o) &&
        !(row->scope == OF_KEY && once_of(o))) {
        r->status = STATUS_READONLY;
        return;
    }
    /* Others see what calls have done, and write behind them. */
    if (d->s->unwritten && row->scope != OF_SLOT &&
        row->need != machine_call_need)
        machine_calls_write(d->s, row->scope == OF_GROUP);
    if (row->scope == OF_KEY) {
        r->status = d->s->refuses ? operation_check_logged(o) : STATUS_OK;
        if (r->status == STATUS_OK &&
            keyspaces_is_purged(&d->m->keyspaces, d->keyspace))
            r->status = STATUS_NO_KEYSPACE; /* an old map let it in */
        if (r->status == STATUS_OK && d->m->locks.n &&
            row->need != machine_call_need)
            r->status = machine_may_use(d, o->key, o->key);
        if (r->status != STATUS_OK ||
            (o->flags & OPERATION_ONCE && !machine_once_first(d, o, r)))
            return;
        r->status = machine_fence(d, o);
    }
    if (r->status == STATUS_OK)
        row->run(d, o, r);
    r->clock = d->s->clock_ms;
    if (o->flags & OPERATION_ONCE && row->scope == OF_KEY)
        machine_once_keep(d, o, r);
}

static void apply_command(struct machine *m, struct machine_step *s,
                          const struct command *c, uint64_t version,
                          struct result *r)
{
    struct doing d = {.m = m, .s = s, .keyspace = c->keyspace,
                      .version = version};

    *r = (struct result){.clock = s->clock_ms};
    s->asked |= machine_operation(c->operation.op)->scope == OF_KEY;
    if (!s->assembly.is_listing)
        machine_run(&d, &c->operation, r);
    if (s->assembly.has_previous && !s->waits)
        machine_assemble_previous(&d, r);
}

/* Refuses a command that would overtake the write that it names. One that gets
 * READONLY anyway passes, so that a whole pipeline has that answer at once. */
static bool keeps_order(struct machine *m, struct machine_step *s,
                        const struct command *c, struct result *r)
{
    if (sessions_is_in_order(&m->sessions, &c->session))
        return true;
    *r = (struct result){.status = STATUS_BUSY, .clock = s->clock_ms};
    return !gate_is_open(&m->gate, s->clock_ms) &&
           !read_only_admits(
               &(struct doing){.m = m, .s = s, .keyspace = c->keyspace},
               &c->operation);
}

/* The parts of a page of a slot move or restore have no key, like the page. */
static bool is_of_group(const struct operation *o)
{
    return machine_operation(o->op)->scope == OF_GROUP ||
           (!o->key.size && (o->op == OP_PART || o->op == OP_JOIN));
}

/* Whose the slot is comes first: another group's sessions and clock say nothing
 * of a request ("too late" would be taken for "never executed"). */
static void apply_once(struct machine *m, struct machine_step *s,
                       const struct command *c, uint64_t version,
                       struct result *r)
{
    bool again = s->waits;

    s->waits = false;
    if (!is_of_group(&c->operation) && !machine_owns(m, c->slot) &&
        !(PLANTED(ROUND_OUTLIVES_SLOT) && c->operation.op >= OP_OUTCOME)) {
        *r = (struct result){.status = STATUS_MOVED};
    } else if (!c->session.sequence) {
        apply_command(m, s, c, version, r);
    } else if (again || (machine_session_first(m, s, &c->session, r) &&
                         keeps_order(m, s, c, r))) {
        apply_command(m, s, c, version, r);
        if (!s->waits)
            machine_session_remember(m, s, &c->session, r);
    }
}

static void begin_entry(const struct machine *m, struct machine_step *s,
                        uint64_t index, struct slice entry)
{
    s->entry = entry_reader_of(entry);
    s->entry_records = s->imaged = s->set.records.size;
    s->entry_made = s->n_made;
    s->patched = false;
    s->recordings = 0;
    s->entry_pass = m->move.pass;
    s->clock_ms = MAX_OF(s->clock_ms, s->entry.clock_ms);
    s->content = (m->remember_until > s->clock_ms ? CONTENT_PREVIOUS : 0) |
                 (m->documents_until > s->clock_ms ? CONTENT_DOCUMENTS : 0);
    s->index = index;
    s->entry_set = counted(s);
    s->entry_out = s->out.size;
    s->entry_once = 0;
    s->executed = s->next_clock_ms = s->spare = 0;
    s->assembly.needed = s->assembly.listed = s->assembly.agreed = 0;
    if (s->calling)
        machine_calls_entry(s->calling);
}

/* Runs the entry's remaining commands. Returns false if one lacks records. */
static bool apply_commands(struct machine *m, struct machine_step *s)
{
    const struct command *c = &s->command;

    /* machine_needs() has read the whole entry without an error. */
    while (s->waits || entry_next(&s->entry, &s->command)) {
        uint32_t at = s->entry.position;
        struct result result;
        apply_once(m, s, c,
                   (s->index + m->version_offset) << 10 |
                       ((at + s->spare) & 1023),
                   &result);
        if (s->waits)
            return false;
        if (c->operation.op == OP_JOIN)
            machine_joined(m, s, c->operation.argument);
        if (s->run.results && at < s->run.n_results && !pause_is_cancelled())
            s->run.results[at] = result;
    }
    return true;
}

static void apply_entry(void *step)
{
    struct machine_step *s = step;
    struct machine *m = s->run.m;

    s->run.status = STATUS_INCOMPLETE;
    if (!apply_commands(m, s))
        return;
    /* Marks are made of what each entry has written. images_record() must be
     * the one that flushes, to see which pages were only patched. */
    if (s->unwritten && !m->images.on &&
        (s->needs_each || m->move.phase != MOVE_NONE))
        machine_calls_write(s, true);
    history_entry_end(m, s);
    if (s->gained)
        machine_gain(m, s);
    s->clock_ms = MAX_OF(s->clock_ms, s->next_clock_ms);
    sessions_entry_end(&m->sessions, s->index, s->clock_ms, &s->set);
    if (m->images.on) /* for the cached replies */
        images_record(m, s, m->images.cut);
    keyspaces_write(&m->keyspaces, &s->set);
    if (m->move.phase != MOVE_NONE)
        machine_mark(m, s, s->run.entry, s->entry_records, s->entry_pass);
    parts_drop_idle(&m->parts, s->clock_ms, &s->set);
    s->run.status = s->entry.status;
}

enum status machine_apply(struct machine *m, struct machine_step *s,
                          uint64_t index, struct slice entry,
                          struct result *results, unsigned n_results,
                          uint64_t *clock_ms)
{
    if (!s->waits && !machine_is_paused(s))
        begin_entry(m, s, index, entry);
    assert(s->index == index);
    s->run.m = m;
    s->run.entry = entry;
    s->run.results = results;
    s->run.n_results = n_results;
    if (!s->needs_calls) /* other operations are short: save two system calls */
        apply_entry(s);
    else if (!pause_run(&s->pause, apply_entry, s))
        return STATUS_INCOMPLETE;
    if (s->run.status != STATUS_INCOMPLETE)
        *clock_ms = s->clock_ms;
    return s->run.status;
}
