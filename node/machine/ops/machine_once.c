/* machine_once.c - see machine_once.h. */
#include "node/machine/ops/machine_once.h"

#include "proto/call/answer.h"
#include "proto/call/calls.h"

/* Writes the record of `once`. `r` may lie in the set, which moves. */
static void put(struct doing *d, const struct once *once,
                const struct result *r)
{
    struct machine_step *s = d->s;
    struct operation_reply reply = machine_reply(s, r);
    uint8_t *at;

    s->entry_once += reply.value.size;
    at = machine_guard_put(d, once_name(once), s->clock_ms + ONCE_RECORD_MS,
                           once_record_bytes(&reply));
    reply = machine_reply(s, r);
    once_record_write(at, once, &reply, s->clock_ms);
}

/* The result borrows the value of `m`. */
static struct result result_of(const struct operation_reply *m)
{
    return (struct result){
        .status = m->status, .version = m->version, .expire_at = m->expire_at,
        .clock = m->clock, .argument = m->argument, .repeated = m->repeated,
        .value = {.where = m->has_value ? PIECE_AT : PIECE_NONE,
                  .size = (uint32_t)m->value.size, .data = m->value.data}};
}

static void repeat(struct machine_step *s, const struct view_state *kept,
                   struct result *r)
{
    const struct slice record = machine_bytes(s, kept->record);
    struct operation_reply m;

    if (record.size < kept->size) { /* cut off */
        r->status = STATUS_BUSY;
    } else if (once_record_reply(record, &m) != STATUS_OK) {
        r->status = STATUS_REUSED;
    } else {
        m.clock = s->clock_ms; /* clients set their time by it */
        *r = result_of(&m);
        if (m.has_value && kept->record.where == PIECE_SET) {
            r->value.where = PIECE_SET;
            r->value.offset = (size_t)(m.value.data - s->set.records.data);
        }
    }
}

bool machine_once_first(struct doing *d, const struct operation *o,
                        struct result *r)
{
    const struct once *once = once_of(o);
    struct machine_step *s = d->s;
    const struct view_state *kept;
    enum guard_verdict verdict;

    if (!once)
        return true;
    r->status = machine_may_use(d, o->key, o->key);
    if (r->status == STATUS_OK)
        r->status = machine_may_use(d, o->key, once_name(once));
    if (r->status != STATUS_OK)
        return false;
    kept = machine_guard(d, once_name(once));
    verdict = once_verdict(machine_bytes(s, kept->record), once, s->clock_ms);
    if (verdict == GUARD_REPEATED) {
        repeat(s, kept, r);
    } else if (verdict == GUARD_REUSED) {
        r->status = STATUS_REUSED;
    } else if (!gate_is_open(&d->m->gate, s->clock_ms)) {
        r->status = STATUS_READONLY;
    } else if (s->entry_once > s->bytes_max) {
        r->status = STATUS_BUSY;
    } else if (once->flags & ONCE_CLAIM) {
        r->status = STATUS_CROSS_GROUP;
        if (!(once->flags & ONCE_IF_CHANGED)) {
            r->version = o->if_version;
            put(d, once, r);
        }
    }
    return r->status == STATUS_OK && verdict == GUARD_RAN;
}

/* An empty XREADGROUP only notes when its consumer was seen. */
static bool has_changed(const struct machine_step *s, const struct operation *o,
                        const struct result *r)
{
    return r->status == STATUS_OK && r->version &&
           !(o->op == OP_CALL && call_kind_of(o)->number == CALL_XREADGROUP &&
             machine_bytes(s, r->value).data[0] <= ANSWER_NO_ARRAY);
}

void machine_once_keep(struct doing *d, const struct operation *o,
                       const struct result *r)
{
    const struct once *once = once_of(o);

    if (once && !d->s->waits && !r->open &&
        once_keeps(once, r->status, has_changed(d->s, o, r)))
        put(d, once, r);
}

void machine_once_item(struct doing *d, const struct operation *item)
{
    struct operation_reply m;
    struct result r;

    if (!once_of(item) || operation_reply_decode(item->value, &m) != STATUS_OK)
        return;
    r = result_of(&m);
    put(d, once_of(item), &r);
}
