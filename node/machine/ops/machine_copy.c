/* machine_copy.c - COPY and RENAME.
 *
 * Each is one command with one version. Watches see a RENAME as a delete of the
 * old key followed by a put of the new one. */
#include "node/machine/machine_state.h"

#include "node/machine/ops/machine_assemble.h"
#include "proto/op/sparse_string.h"

static bool has_tree(const struct current *c)
{
    return c->holds.tree && !c->assembled;
}

/* Looks up both keys. Returns false if `r` is already the final result. */
static bool look_up_keys(struct doing *d, const struct operation *o,
                         struct current *from, struct current *to,
                         struct result *r)
{
    machine_current(d, o->key, from);
    /* The copy is not split into pages, unless it is sparse. */
    if (from->v.type == LAYOUT_TYPE_PAGED &&
        !(from->v.flags & SPARSE_RECORD_FLAG)) {
        r->status = machine_assemble(d, o->key, VIEW_WHOLE, from);
        if (r->status != STATUS_OK)
            return false;
    }
    r->status = !from->present ? STATUS_NOT_FOUND
                : from->cut    ? STATUS_BUSY
                               : STATUS_OK;
    if (r->status != STATUS_OK)
        return false;
    if (slice_equal(o->key, o->value)) {
        if (o->flags & OPERATION_IF_ABSENT)
            r->status = STATUS_NOT_MET;
        r->version = from->v.version;
        r->expire_at = from->v.expire_at_ms;
        r->argument = current_length(from);
        return false;
    }
    machine_current(d, o->value, to);
    if (o->flags & OPERATION_IF_ABSENT && to->present)
        r->status = STATUS_NOT_MET;
    return r->status == STATUS_OK;
}

/* Checks the limits and the quota for writing the destination. */
static enum status allowed(struct doing *d, const struct operation *o,
                           const struct current *from, const struct current *to)
{
    if (!machine_room(d->s, from->size))
        return STATUS_BUSY;
    if (o->op == OP_RENAME && has_tree(from) &&
        machine_may_rename(d->m, d->keyspace, o->key, o->value) != STATUS_OK)
        return STATUS_CROSS_GROUP;
    return o->op == OP_COPY
               ? machine_quota(d, o->value, to->row, current_weight(from))
               : machine_quota_moved(d, o->key, from->row, o->value, to->row,
                                     current_weight(from));
}

/* Copies or moves only the key's record. A renamed tree just changes its
 * owner. */
static void put_record(struct doing *d, const struct operation *o,
                       const struct current *from, const struct current *to)
{
    uint64_t deadline = from->v.expire_at_ms;
    struct made_change *c;
    struct piece value;

    if (o->op == OP_RENAME) {
        machine_fields_move(d, o->key, from->fields_due, 0);
        machine_remove(d, o->key, from->row, deadline);
        c = machine_change(d, CHANGE_DELETE, o->key, (struct piece){0}, from);
        c->key_event = KEY_EVENT_RENAME_FROM;
    }
    if (has_tree(from))
        machine_tree_owner(d, from->holds.tree, o->value);
    else if (o->op == OP_RENAME)
        machine_bury(d, &from->holds);
    machine_discard_value(d, o->value, to);
    machine_fields_move(d, o->value, 0, from->fields_due);
    machine_put_same(d, o->value, to->row, to->v.expire_at_ms, d->version,
                     deadline, from, &value);
    c = machine_change(d, CHANGE_PUT, o->value, value, to);
    c->key_event = o->op == OP_RENAME ? KEY_EVENT_RENAME_TO : KEY_EVENT_COPY_TO;
    c->type = from->v.flags & SPARSE_RECORD_FLAG
                  ? SPARSE_LISTED_TYPE
                  : layout_public_type(from->v.type);
    if (c->type == LAYOUT_TYPE_JSON && c->notes & WATCH_LISTED) {
        c->value = machine_record(from);
        c->is_record = d->s->assembly.has_previous = true;
    }
}

static void copy_tree(struct doing *d, const struct operation *o,
                      struct result *r)
{
    const struct slice words[] = {slice_str("copy"), o->key, o->value,
                                  slice_str("replace")};
    const struct call_words w = {call_kind(CALL_COPY), words, ARRAY_LEN(words)};

    machine_as_call(d, &w, r);
}

void machine_copy(struct doing *d, const struct operation *o, struct result *r)
{
    struct current from, to;

    r->status = machine_may_use(d, o->key, o->value);
    if (r->status != STATUS_OK)
        return;
    if (!look_up_keys(d, o, &from, &to, r))
        return;
    if (o->op == OP_COPY && has_tree(&from)) {
        if (d->s->saving)
            /* Refuse to copy a large collection inside a transaction, which
             * cannot wait for its pages to be fetched. */
            r->status = STATUS_TOO_LARGE;
        else
            copy_tree(d, o, r);
    } else {
        r->status = allowed(d, o, &from, &to);
        if (r->status == STATUS_OK)
            put_record(d, o, &from, &to);
    }
    if (r->status != STATUS_OK)
        return;
    r->version = d->version;
    r->expire_at = from.v.expire_at_ms;
    r->argument = current_length(&from);
}
