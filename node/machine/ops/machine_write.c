/* machine_write.c - SET, DELETE, APPEND, SET_RANGE, SET_BIT. What they mean is
 * in operation.h. */
#include "node/machine/machine_state.h"
#include "proto/base/invariant.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "node/machine/ops/machine_assemble.h"
#include "node/machine/paged_string.h"
#include "proto/base/planted.h"
#include "proto/levels.h"

/* The present value, for an operation that asked for what was before. */
static void give_previous(const struct operation *o, const struct current *c,
                          struct result *r)
{
    if (o->flags & OPERATION_PREVIOUS && c->present)
        r->value = c->value;
}

/* Does it read or compare the key's value? */
static bool needs_string(const struct operation *o)
{
    return machine_whole(o) || o->flags & OPERATION_IF_VALUE ||
           o->op == OP_INCR || o->op == OP_INCR_FLOAT;
}

/* The PUT that an operation has made, in Redis' words. */
static void name_key_events(struct made_change *c, const struct operation *o)
{
    static const uint8_t key_events[OP_NEXT] = {
        [OP_SET] = KEY_EVENT_SET,
        [OP_INCR] = KEY_EVENT_INCRBY,
        [OP_INCR_FLOAT] = KEY_EVENT_INCRBYFLOAT,
        [OP_APPEND] = KEY_EVENT_APPEND,
        [OP_SET_RANGE] = KEY_EVENT_SETRANGE,
        [OP_SET_BIT] = KEY_EVENT_SETBIT,
    };

    c->key_event = key_events[o->op];
    if (o->flags & (OPERATION_TTL | OPERATION_DEADLINE))
        c->then = KEY_EVENT_EXPIRE;
}

/* How much of a paged string `o` has to see. It is too long for a number. */
static size_t bytes_needed(const struct operation *o, const struct current *c)
{
    const bool may_equal =
        o->flags & OPERATION_IF_VALUE && o->if_value.size == current_length(c);

    return machine_whole(o) || may_equal ? VIEW_WHOLE : 0;
}

static bool check(struct doing *d, const struct operation *o, struct current *c,
                  struct result *r)
{
    enum status st;

    if (c->v.type && needs_string(o)) {
        r->status = c->v.type == LAYOUT_TYPE_PAGED
                        ? machine_assemble(d, o->key, bytes_needed(o, c), c)
                        : STATUS_WRONG_TYPE;
        if (r->status != STATUS_OK)
            return false;
    }
    st = machine_conditions(o, c);
    if (c->cut && machine_whole(o))
        st = STATUS_BUSY;
    r->status = st;
    if (st == STATUS_BUSY)
        return false;
    if (c->present) {
        r->version = c->v.version;
        r->expire_at = c->v.expire_at_ms;
    }
    give_previous(o, c, r);
    return st == STATUS_OK;
}

bool machine_begin(struct doing *d, const struct operation *o,
                   struct current *c, struct result *r)
{
    machine_current(d, o->key, c);
    return check(d, o, c, r);
}

/* The key's deadline after a write that keeps it. A new key has the default. */
static uint64_t kept_deadline(const struct doing *d, const struct current *c)
{
    uint64_t ttl;

    if (c->present)
        return c->v.expire_at_ms;
    ttl = machine_default_ttl(d->m, d->keyspace);
    return ttl && d->s->entry.level >= LEVEL_OF_DEFAULT_TTL_EVERYWHERE
               ? d->s->clock_ms + ttl
               : 0;
}

uint8_t *machine_store(struct doing *d, const struct operation *o,
                       const struct current *c, size_t size, struct result *r)
{
    uint64_t old = c->present ? c->v.expire_at_ms : 0;
    bool fresh = (o->op == OP_SET || PLANTED(DEADLINE_LOST)) &&
                 !(o->flags & OPERATION_KEEP_TTL);
    uint64_t kept = fresh ? 0 : kept_deadline(d, c);
    struct piece value;
    uint8_t *at;

    if (!machine_room(d->s, size)) {
        *r = (struct result){.status = STATUS_BUSY};
        return NULL;
    }
    if (!machine_due(o, d->s->clock_ms)) {
        enum status st = machine_quota(d, o->key, c->row, size);
        if (st != STATUS_OK) {
            *r = (struct result){.status = st};
            return NULL;
        }
    }
    r->version = d->version;
    machine_discard_value(d, o->key, c);
    if (machine_due(o, d->s->clock_ms)) {
        r->expire_at = 0;
        if (c->present) {
            machine_remove(d, o->key, c->row, old);
            machine_change(d, CHANGE_EXPIRE, o->key, (struct piece){0}, c);
        }
        return NULL;
    }
    r->expire_at = machine_deadline(o, d->s->clock_ms, kept);
    if (d->joined) {
        machine_put_value(d, o->key, c->row, old, d->version, r->expire_at,
                          o->value, &value);
        at = NULL;
    } else {
        at = machine_put(d, o->key, c->row, old, d->version, r->expire_at,
                         size, &value);
    }
    name_key_events(machine_change(d, CHANGE_PUT, o->key, value, c), o);
    return at;
}

/* The record that is there is not looked at, but for having expired and to be
 * listed: what else is known of it by chance must not matter (see machine.h).*/
static void set_blind(struct doing *d, const struct operation *o,
                      struct result *r)
{
    struct view_row *row = NULL;
    struct current c = {0};
    struct piece value;

    if (!view_empty(&d->s->view))
        row = view_find(&d->s->view,
                        machine_data_key(d->s, d->keyspace, o->key));
    assert(row || !(machine_content(d) & CONTENT_PREVIOUS));
    if (row) {
        bool stored = row->now.present;
        machine_current(d, o->key, &c);
        INVARIANT(!row->only_checked || c.present == stored);
        r->status = machine_quota(d, o->key, row, o->value.size);
        if (r->status != STATUS_OK)
            return;
        if (c.holds.tree && machine_counted(d->m, d->keyspace))
            machine_bury(d, &c.holds); /* there all have looked */
    }
    r->version = d->version;
    r->expire_at = machine_deadline(o, d->s->clock_ms, 0);
    d->m->blind = d->s->index;
    d->m->expiry.sets++;
    if (c.v.expire_at_ms && c.v.expire_at_ms != r->expire_at)
        d->m->expiry.stale += expiry_sample(&d->m->expiry, o->key,
                                            d->s->view.seed + d->s->index);
    machine_put_value(d, o->key, row, 0, d->version, r->expire_at, o->value,
                      &value);
    if (d->joined)
        d->s->uncounted += o->value.size;
    name_key_events(machine_change(d, CHANGE_PUT, o->key, value, &c), o);
}

void machine_set(struct doing *d, const struct operation *o, struct result *r)
{
    struct operation meant;
    struct current c;
    uint8_t *at;

    o = machine_meant(d->m, d->keyspace, o, &meant);
    if (machine_blind(o, d->s->clock_ms)) {
        set_blind(d, o, r);
        return;
    }
    if (!machine_begin(d, o, &c, r))
        return;
    at = machine_store(d, o, &c, o->value.size, r);
    if (at && o->value.size)
        memcpy(at, o->value.data, o->value.size);
}

void machine_delete(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct current c;

    if (!machine_begin(d, o, &c, r))
        return;
    r->version = d->version;
    r->expire_at = 0;
    if (!c.present) {
        r->status = STATUS_NOT_FOUND;
        return;
    }
    machine_discard_value(d, o->key, &c);
    machine_remove(d, o->key, c.row, c.v.expire_at_ms);
    machine_change(d, CHANGE_DELETE, o->key, (struct piece){0}, &c);
}

/* ---- parts of a value ---- */

/* Can `o` run as a call, which changes only the pages that it touches? */
static bool changes_pages(const struct doing *d, const struct operation *o,
                          const struct current *c)
{
    const size_t old = current_length(c);
    const size_t end = o->op == OP_SET_BIT  ? o->argument / 16 + 1
                       : o->op == OP_APPEND ? old + o->value.size
                                            : o->argument + o->value.size;

    return MAX_OF(old, end) > STRING_FLAT_MAX &&
           end <= value_limit_bytes(d->s->entry.limit) &&
           d->s->entry.level >= SINCE_7 && !d->s->saving &&
           !layout_public_type(c->v.type) &&
           !(o->flags & (OPERATION_PREVIOUS | OPERATION_IF_VALUE)) &&
           !machine_due(o, d->s->clock_ms);
}

static void run_as_call(struct doing *d, const struct operation *o,
                        struct result *r)
{
    struct slice words[] = {slice_str(""), o->key, o->value, o->value};
    struct call_words w = {call_kind(CALL_APPEND), words, 3};
    const bool is_bit = o->op == OP_SET_BIT;
    char offset[24];

    if (o->op != OP_APPEND) {
        snprintf(offset, sizeof offset, "%" PRIu64,
                 is_bit ? o->argument / 2 : o->argument);
        words[2] = slice_str(offset);
        w.kind = call_kind(is_bit ? CALL_SETBIT : CALL_SETRANGE);
        w.n = 4;
    }
    if (is_bit)
        words[3] = slice_str(o->argument % 2 ? "1" : "0");
    machine_as_call(d, &w, r);
}

static void change_pages(struct doing *d, const struct operation *o,
                         struct current *c, struct result *r)
{
    const uint64_t kept = kept_deadline(d, c);
    struct machine_step *s = d->s;

    r->status = machine_conditions(o, c);
    if (r->status == STATUS_OK)
        run_as_call(d, o, r);
    if (s->waits || (r->status != STATUS_OK && r->status != STATUS_NOT_MET))
        return;
    r->expire_at = c->v.expire_at_ms;
    if (!r->version) { /* nothing was written */
        r->version = c->v.version;
        return;
    }
    name_key_events(&s->made[s->n_made - 1], o);
    r->expire_at = machine_deadline(o, s->clock_ms, kept);
    if (r->expire_at == kept)
        return;
    machine_calls_write(s, false);
    machine_current(d, o->key, c);
    machine_move_deadline(d, o->key, c, r->expire_at);
}

/* As machine_begin(). True: the caller writes the whole value. */
static bool begin_patch(struct doing *d, const struct operation *o,
                        struct current *c, struct result *r)
{
    machine_current(d, o->key, c);
    if (!changes_pages(d, o, c))
        return check(d, o, c, r);
    change_pages(d, o, c, r);
    return false;
}

/* The new value: `size` bytes of the old one and zeroes, `patch` at `offset`.
 * The old bytes may have moved when the place for the new ones was made. */
static void patch_value(const struct doing *d, uint8_t *at, size_t size,
                        const struct current *c, size_t offset,
                        struct slice patch)
{
    struct slice old = machine_bytes(d->s, c->value);
    size_t n = MIN_OF(old.size, size);

    if (n)
        memcpy(at, old.data, n);
    memset(at + n, 0, size - n);
    if (patch.size)
        memcpy(at + offset, patch.data, patch.size);
}

void machine_append(struct doing *d, const struct operation *o,
                    struct result *r)
{
    struct current c;
    size_t size;
    uint8_t *at;

    if (!begin_patch(d, o, &c, r))
        return;
    size = c.size + o->value.size;
    if (size > value_limit_bytes(d->s->entry.limit)) {
        *r = (struct result){.status = STATUS_VALUE_TOO_LARGE};
        return;
    }
    at = machine_store(d, o, &c, size, r);
    if (at)
        patch_value(d, at, size, &c, c.size, o->value);
    if (r->status == STATUS_OK)
        r->argument = size;
}

void machine_set_range(struct doing *d, const struct operation *o,
                       struct result *r)
{
    struct current c;
    size_t size;
    uint8_t *at;

    if (o->argument + o->value.size > value_limit_bytes(d->s->entry.limit)) {
        r->status = STATUS_VALUE_TOO_LARGE;
        return;
    }
    if (!begin_patch(d, o, &c, r))
        return;
    if (!o->value.size) { /* nothing to write: nothing is made or changed */
        r->argument = c.size;
        return;
    }
    size = MAX_OF((size_t)c.size, (size_t)o->argument + o->value.size);
    at = machine_store(d, o, &c, size, r);
    if (at)
        patch_value(d, at, size, &c, (size_t)o->argument, o->value);
    if (r->status == STATUS_OK)
        r->argument = size;
}

void machine_set_bit(struct doing *d, const struct operation *o,
                     struct result *r)
{
    size_t byte = (size_t)(o->argument / 16), size;
    uint8_t mask = (uint8_t)(0x80 >> o->argument / 2 % 8), now = 0, *at;
    struct current c;

    if (!begin_patch(d, o, &c, r))
        return;
    if (c.present && byte < c.size)
        now = machine_bytes(d->s, c.value).data[byte];
    size = MAX_OF((size_t)c.size, byte + 1);
    at = machine_store(d, o, &c, size, r);
    if (r->status != STATUS_OK)
        return;
    r->argument = (now & mask) != 0;
    now = (uint8_t)(o->argument % 2 ? now | mask : now & ~mask);
    if (at)
        patch_value(d, at, size, &c, byte, slice_of(&now, 1));
}
