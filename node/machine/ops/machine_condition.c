/* machine_condition.c - IF_* of an operation, and fences.
 *
 * A fence's record (layout.h) remembers the highest token presented for a
 * key, for a day after its last use; then it is swept like an expired key. */
#include "node/machine/machine_state.h"
#include "node/machine/state/guard_record.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"

#include <assert.h>

static const uint64_t fence_keep_ms = UINT64_C(25) * 3600 * 1000;
static const uint64_t fence_renew_ms = UINT64_C(24) * 3600 * 1000;

enum status machine_conditions(const struct operation *o,
                               const struct current *c)
{
    uint32_t f = o->flags;

    if (f & OPERATION_IF_ABSENT && c->present)
        return STATUS_NOT_MET;
    if (f & OPERATION_IF_PRESENT && !c->present)
        return STATUS_NOT_MET;
    if (f & OPERATION_IF_VERSION &&
        o->if_version != (c->present ? c->v.version : 0))
        return STATUS_NOT_MET;
    if (!(f & OPERATION_IF_VALUE))
        return STATUS_OK;
    if (!c->present || c->size != o->if_value.size)
        return STATUS_NOT_MET;
    if (c->v.bytes.size < o->if_value.size)
        return STATUS_BUSY; /* cut off */
    return memcmp(c->v.bytes.data, o->if_value.data, c->size)
               ? STATUS_NOT_MET
               : STATUS_OK;
}

static struct slice fence_key(struct machine_step *s, uint32_t keyspace,
                              struct slice key)
{
    buf_clear(&s->key);
    layout_fence_key_append(&s->key, keyspace, key);
    return buf_slice(&s->key);
}

const struct view_state *machine_guard(struct doing *d, struct slice name)
{
    const struct view_row *row =
        view_find(&d->s->view, fence_key(d->s, d->keyspace, name));

    assert(row);
    return &row->now;
}

uint8_t *machine_guard_put(struct doing *d, struct slice name,
                           uint64_t deadline, size_t size)
{
    struct machine_step *s = d->s;
    struct view_row *row;
    uint8_t *at;

    machine_due_add(d, LAYOUT_FENCE, name, deadline);
    at = write_set_put_reserve(&s->set, fence_key(s, d->keyspace, name), size);
    row = view_find(&s->view, buf_slice(&s->key));
    if (!row)
        return at;
    machine_touch(s, row);
    row->now = (struct view_state){
        .present = true, .size = (uint32_t)size,
        .record = {.where = PIECE_SET, .size = (uint32_t)size,
                   .offset = s->set.records.size - size}};
    return at;
}

/* An operation's token, on its way through the keys. */
struct fencing {
    struct doing *d;
    const struct operation *o;
    enum status status;
    void (*visit)(struct fencing *x, struct slice key, bool written);
    struct call_words w;
};

static bool visit_word(void *arg, uint32_t place, unsigned use)
{
    struct fencing *x = arg;

    x->visit(x, x->w.words[place], use & USE_WRITE);
    return true;
}

static void visit_keys(struct fencing *x, typeof(x->visit) visit)
{
    struct buf room = {0};

    x->visit = visit;
    if (x->o->op != OP_CALL)
        visit(x, x->o->key, true);
    else if (call_decode(x->o, &room, &x->w) == STATUS_OK)
        call_keys(&x->w, visit_word, x);
    buf_release(&room);
}

static void need(struct fencing *x, struct slice key, bool written)
{
    if (written)
        view_need(&x->d->s->view, fence_key(x->d->s, x->d->keyspace, key),
                  LAYOUT_FENCE_BYTES);
}

void machine_fence_need(struct machine_step *s, uint32_t keyspace,
                        const struct operation *o)
{
    if (once_of(o))
        view_need(&s->view, fence_key(s, keyspace, once_name(once_of(o))),
                  VIEW_WHOLE);
    if (o->flags & OPERATION_IF_FENCE)
        visit_keys(&(struct fencing){
                       &(struct doing){.s = s, .keyspace = keyspace}, o},
                   need);
}

static void check_group(struct fencing *x, struct slice key, bool)
{
    if (x->status == STATUS_OK)
        x->status = machine_may_use(x->d, x->o->key, key);
}

static void check_token(struct fencing *x, struct slice key, bool written)
{
    const struct machine_step *s = x->d->s;

    if (written &&
        fence_refuses(machine_bytes(s, machine_guard(x->d, key)->record),
                      x->o->fence, s->clock_ms))
        x->status = STATUS_FENCED;
}

static void present(struct fencing *x, struct slice key, bool written)
{
    struct doing *d = x->d;
    const uint64_t clock = d->s->clock_ms;
    const struct view_state *now = written ? machine_guard(d, key) : NULL;
    struct layout_fence f = {0};

    if (!now || PLANTED(FENCE_FORGOTTEN))
        return;
    /* machine_fetched() has looked at those of the store. */
    if (now->present &&
        layout_fence_parse(machine_bytes(d->s, now->record), &f))
        assert(!"a fence that was not checked");
    if (x->o->fence == f.fence && f.drop_after_ms > clock + fence_renew_ms)
        return; /* not each use is written down */
    if (f.drop_after_ms)
        machine_due_drop(d, LAYOUT_FENCE, key, f.drop_after_ms);
    f = (struct layout_fence){x->o->fence, clock + fence_keep_ms};
    layout_fence_write(
        machine_guard_put(d, key, f.drop_after_ms, LAYOUT_FENCE_BYTES), &f);
}

enum status machine_fence(struct doing *d, const struct operation *o)
{
    if (!(o->flags & OPERATION_IF_FENCE))
        return STATUS_OK;

    struct fencing x = {d, o};

    if (o->op == OP_CALL) /* the others have been checked */
        visit_keys(&x, check_group);
    if (x.status == STATUS_OK)
        visit_keys(&x, check_token);
    if (x.status == STATUS_OK)
        visit_keys(&x, present);
    return x.status;
}
