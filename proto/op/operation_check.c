/* operation_check.c - which operations a client may ask for. See operation.h.*/
#include "proto/op/operation.h"

#include <math.h>

#include "proto/archive/archive.h"
#include "proto/auth/access_change.h"
#include "proto/backup/backup.h"
#include "proto/backup/restore.h"
#include "proto/base/decimal.h"
#include "proto/call/call_check.h"
#include "proto/call/call_keys.h"
#include "proto/call/calls.h"
#include "proto/call/eval.h"
#include "proto/call/exec.h"
#include "proto/levels.h"
#include "proto/map/map_change.h"
#include "proto/op/await.h"
#include "proto/op/guard.h"
#include "proto/op/keyspace.h"
#include "proto/op/operation_limit.h"
#include "proto/op/round.h"
#include "proto/op/snapshot.h"
#include "proto/standby/standby.h"

enum { GUARDS = OPERATION_IF_FENCE | OPERATION_ONCE };

static bool several(uint32_t flags)
{
    return (flags & (flags - 1)) != 0;
}

static const char *check_conditions(const struct operation *o)
{
    uint32_t f = o->flags;
    bool absent = f & OPERATION_IF_ABSENT ||
                  (f & OPERATION_IF_VERSION && !o->if_version);
    bool present = f & (OPERATION_IF_PRESENT | OPERATION_IF_VALUE) ||
                   (f & OPERATION_IF_VERSION && o->if_version);

    if (absent && present)
        return "the conditions can never be true together";
    if (f & OPERATION_IF_FENCE && !o->fence)
        return "a fencing token must not be 0";
    if (f & OPERATION_ONCE && (!once_of(o) || f & OPERATION_IF_VALUE))
        return "a malformed ID, or one with a condition on the value";
    if (f & OPERATION_ONCE && once_of(o)->flags & ONCE_CLAIM &&
        (o->op != OP_DELETE || !slice_equal(o->key, once_name(once_of(o)))))
        return "a claim must be a delete of its record's name";
    return NULL;
}

static const char *check_times(const struct operation *o)
{
    uint32_t f = o->flags;

    if (several(f & TAKES_TIMES))
        return "only one of ttl, deadline and keep-ttl can be given";
    if (f & (OPERATION_TTL | OPERATION_DEADLINE) &&
        o->expire > OPERATION_EXPIRE_MAX)
        return "the ttl or deadline is out of range";
    return NULL;
}

/* What it asks of all its fields, by its row. */
static const char *check_fields(const struct operation *o,
                                const struct operation_kind *kind)
{
    const char *why = check_conditions(o);

    if (o->flags & ~kind->flags)
        return "a flag is not allowed for this operation";
    if (!why)
        why = check_times(o);
    if (!why && o->argument && !(kind->traits & KIND_ARGUMENT))
        why = "an argument is not allowed for this operation";
    if (!why && o->value.size && !(kind->traits & KIND_VALUE))
        why = "this operation takes no value";
    return why;
}

static enum status check_key(struct slice key, const char **why)
{
    if (!key.size) {
        *why = "the key is empty";
        return STATUS_KEY_EMPTY;
    }
    return key.size > KEY_BYTES_MAX ? STATUS_KEY_TOO_LARGE : STATUS_OK;
}

static enum status check_one(const struct operation *o, const char **why)
{
    const struct operation_kind *kind = operation_kind(o->op);
    enum status st;

    if (!(kind->traits & KIND_CLIENT)) {
        *why = "clients cannot request this operation";
        return STATUS_BAD_MESSAGE;
    }
    st = check_key(o->key, why);
    if (st != STATUS_OK)
        return st;
    *why = check_fields(o, kind);
    if (*why)
        return STATUS_INVALID;
    if (o->value.size > operation_value_max(o) ||
        o->if_value.size > operation_value_max(o) - o->value.size)
        return STATUS_VALUE_TOO_LARGE;
    if (o->op == OP_CALL && o->flags & GUARDS) {
        struct operation plain = *o;

        plain.flags &= ~(uint32_t)GUARDS;
        return call_check(&plain, why);
    }
    if (kind->traits & KIND_TARGET)
        st = check_key(o->value, why);
    return st == STATUS_OK && kind->rules ? kind->rules(o, why) : st;
}

/* ---- rules of single operations ---- */

static enum status invalid(const char *reason, const char **why)
{
    *why = reason;
    return reason ? STATUS_INVALID : STATUS_OK;
}

static enum status check_incr(const struct operation *o, const char **why)
{
    return invalid(o->flags & OPERATION_EXPIRE_NX &&
                           !(o->flags & (OPERATION_TTL | OPERATION_DEADLINE))
                       ? "nx requires a ttl or deadline"
                       : NULL,
                   why);
}

/* The coordinator takes only the void (proto/given_up.h). */
static enum status check_delete(const struct operation *o, const char **why)
{
    return invalid(o->flags & OPERATION_ANY_GROUP &&
                           (o->flags != (OPERATION_ANY_GROUP |
                                         OPERATION_IF_VERSION) ||
                            o->if_version != UINT64_MAX)
                       ? "a flag is not allowed for this operation"
                       : NULL,
                   why);
}

static enum status check_incr_float(const struct operation *o,
                                    const char **why)
{
    double number;

    memcpy(&number, &o->argument, sizeof number);
    return isfinite(number) ? check_incr(o, why)
                            : invalid("the increment is not a number", why);
}

static enum status check_expire(const struct operation *o, const char **why)
{
    const uint32_t times =
        OPERATION_TTL | OPERATION_DEADLINE | OPERATION_PERSIST;
    uint32_t f = o->flags;

    if (!(f & times) || several(f & times))
        return invalid("expire takes one of ttl, deadline and persist", why);
    if (f & OPERATION_EXPIRE_NX &&
        f & (OPERATION_EXPIRE_XX | OPERATION_EXPIRE_GT | OPERATION_EXPIRE_LT))
        return invalid("nx cannot be combined with xx, gt or lt", why);
    if (f & OPERATION_EXPIRE_GT && f & OPERATION_EXPIRE_LT)
        return invalid("gt and lt cannot be combined", why);
    return STATUS_OK;
}

static enum status check_set_range(const struct operation *o, const char **why)
{
    (void)why;
    return o->argument > LARGE_VALUE_BYTES_MAX - o->value.size
               ? STATUS_VALUE_TOO_LARGE
               : STATUS_OK;
}

static enum status check_set_bit(const struct operation *o, const char **why)
{
    (void)why;
    return o->argument / 16 >= VALUE_BYTES_MAX ? STATUS_VALUE_TOO_LARGE
                                               : STATUS_OK;
}

static enum status check_copy(const struct operation *o, const char **why)
{
    return invalid(slice_equal(o->key, o->value) ? "a key cannot be copied to "
                                                   "itself"
                                                 : NULL,
                   why);
}

static enum status check_leave(const struct operation *o, const char **why)
{
    return invalid(!o->value.size || o->value.size % LEAVE_ID_BYTES ||
                           o->value.size / LEAVE_ID_BYTES > LEAVE_IDS_MAX
                       ? "a malformed list of ids"
                       : NULL,
                   why);
}

/* Its leader says more (node/core/control/admit.h). */
static enum status check_map(const struct operation *o, const char **why)
{
    return invalid(o->value.size > MAP_CHANGE_BYTES_MAX
                       ? "a malformed change of the cluster map"
                       : NULL,
                   why);
}

static enum status check_access(const struct operation *o, const char **why)
{
    struct access_change c;

    return invalid(access_change_decode(o->value, &c) ? "a malformed change of "
                                                        "users"
                                                      : NULL,
                   why);
}

static enum status check_backup(const struct operation *o, const char **why)
{
    struct backup_request ask;

    return invalid(backup_request_decode(o->value, &ask) ? "a malformed backup "
                                                       "request"
                                                     : NULL,
                   why);
}

static enum status check_archive(const struct operation *o, const char **why)
{
    struct archive_request request;
    struct standby_request standby;
    enum status st = archive_request_decode(o->value, &request);

    if (st == STATUS_OK && request.kind == ARCHIVE_STANDBY)
        st = standby_request_decode(o->value, &standby);
    return invalid(st ? "a malformed archive request" : NULL, why);
}

static enum status check_restore(const struct operation *o, const char **why)
{
    struct restore_request ask;

    return invalid(restore_request_decode(o->value, &ask)
                       ? "a malformed restore "
                         "step"
                       : NULL,
                   why);
}

static enum status check_eval(const struct operation *o, const char **why)
{
    struct eval e;

    *why = "a malformed script, or one with too many parts";
    return eval_decode(o, &e);
}

static enum status check_lock(const struct operation *o, const char **why)
{
    struct lock_request request;

    *why = "a malformed lock request";
    return lock_request_decode(o->value, &request);
}

static enum status check_resolve(const struct operation *o, const char **why)
{
    return invalid(o->value.size != ROUND_ID_BYTES ? "a malformed round" : NULL,
                   why);
}

static enum status check_keyspace(const struct operation *o, const char **why)
{
    struct keyspace_change change;

    *why = "a malformed change of a keyspace";
    return keyspace_change_decode(o->value, true, &change);
}

static bool call_fits(const struct operation *o, struct value_limit limit)
{
    return o->value.size <= VALUE_BYTES_MAX ||
           (o->value.size <= VALUE_BYTES_MAX + value_limit_room(limit.steps) &&
            o->op == OP_CALL && call_kind_of(o)->number != CALL_MESSAGE);
}

static bool exec_fits(const struct operation *o, struct value_limit limit)
{
    struct operation inside;
    struct reader r;
    struct exec e;

    if (exec_decode(o->value, &e) != STATUS_OK ||
        e.answer.size > VALUE_BYTES_MAX)
        return false;
    r = reader_of(e.calls);
    while (operation_decode(&r, &inside) == STATUS_OK)
        if (!call_fits(&inside, limit))
            return false;
    return o->flags & OPERATION_ANY_GROUP ||
           o->value.size <= VALUE_BYTES_MAX + value_limit_room(limit.steps);
}

bool operation_fits_limit(const struct operation *o, struct value_limit limit)
{
    const size_t size =
        o->value.size + (o->flags & OPERATION_ONCE ? 0 : o->if_value.size);

    if (o->op == OP_SET_RANGE &&
        o->argument + o->value.size > value_limit_bytes(limit))
        return false;
    if (size > VALUE_BYTES_MAX && o->op == OP_EXEC)
        return exec_fits(o, limit);
    if (size <= VALUE_BYTES_MAX || o->flags & OPERATION_ANY_GROUP)
        return true;
    if (o->op == OP_RESTORE) /* the value was written under an earlier limit */
        return size <=
               OPERATION_PAGE_BYTES_MAX + value_limit_room(limit.peak_steps);
    if (o->op == OP_CALL)
        return call_fits(o, limit);
    /* A condition cannot be sent in parts. */
    return size <= value_limit_bytes(limit) &&
           o->if_value.size <= LARGE_VALUE_ARGUMENTS;
}

/* ---- transactions ---- */

/* Only a coordinator runs Redis commands, so no log has them here. */
static enum status check_inside(const struct operation *o, bool any_group,
                                const char **why)
{
    const bool is_command = (o->op == OP_CALL || o->op == OP_LOOK) && !o->flags;
    enum status st;

    if (operation_is(o->op, KIND_ALONE) && !(is_command && any_group)) {
        *why = "an operation is not allowed in a transaction";
        return STATUS_INVALID;
    }
    st = check_one(o, why);
    if (st == STATUS_OK && !operation_fits_limit(o, (struct value_limit){0}))
        return STATUS_VALUE_TOO_LARGE;
    if (st == STATUS_OK &&
        o->flags & (GUARDS | OPERATION_STALE | OPERATION_ANY_GROUP |
                    OPERATION_ABSENCE)) {
        *why = "a fence or a stale read is not allowed in a transaction";
        return STATUS_INVALID;
    }
    return st;
}

static enum status check_compare(const struct compare *c, const char **why)
{
    if (c->what == COMPARE_NUMBER && !decimal_is(c->value)) {
        *why = "a numeric comparison has an operand that is not a number";
        return STATUS_INVALID;
    }
    return check_key(c->key, why);
}

static const char too_large[] =
    "a transaction has at most 128 operations and 4 MiB";

static enum status check_transact(const struct operation *o, const char **why)
{
    struct transaction t;
    enum status st = transaction_decode(o->value, &t);

    *why = too_large;
    if (st == STATUS_TOO_LARGE)
        return st;
    *why = "a malformed transaction";
    if (st != STATUS_OK)
        return st;
    *why = NULL;
    for (unsigned i = 0; i < t.n_compares; i++) {
        struct compare c;
        st = transaction_compare(&t.compares, &c);
        if (st == STATUS_OK)
            st = check_compare(&c, why);
        if (st != STATUS_OK)
            return st;
    }
    for (unsigned i = 0; i < t.n_then + t.n_else; i++) {
        struct operation inside;
        st = operation_decode(&t.operations, &inside);
        if (st == STATUS_OK)
            st = check_inside(&inside, o->flags & OPERATION_ANY_GROUP, why);
        if (st != STATUS_OK)
            return st;
    }
    if (reader_left(&t.operations)) {
        *why = "the transaction has trailing bytes";
        return STATUS_BAD_MESSAGE;
    }
    if (t.n_compares + t.n_then + t.n_else == 0) {
        *why = "an empty transaction";
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* ---- the table ---- */

/* No function of libcoatcheck sends these, so it omits their decoders. */
#ifdef COAT_LIBRARY
#define IS_OMITTED(op)                                                         \
    ((op) == OP_ACCESS || (op) == OP_BACKUP || (op) == OP_RESTORE ||           \
     (op) == OP_ARCHIVE || (op) == OP_LOCK || (op) == OP_COMMIT)
#else
#define IS_OMITTED(op) false
#endif

const struct operation_kind operation_kinds[UINT8_MAX + 1] = {
#define X(name, number, traits, flags, rules)                                  \
    [number] = {#name, flags, traits, IS_OMITTED(OP_##name) ? NULL : (rules)},
    OPERATION_TABLE(X)
#undef X
};

/* Checks an operation that is not part of another, and may have a ticket. */
static enum status check_outer(const struct operation *o, const char **why)
{
    struct operation plain;

    if (!await_is_ticketed(o))
        return check_one(o, why);
    plain = *o;
    plain.argument = 0;
    return check_one(&plain, why);
}

enum status operation_check_logged(const struct operation *o)
{
    const char *why;

    /* A leader's own call, which no client may request. */
    if (o->op == OP_CALL && (uint32_t)o->argument == CALL_HSWEEP && !o->flags)
        return call_check_logged(o, &why);
    return check_outer(o, &why);
}

/* Only here may a client send an OP_SCAN as an operation. */
static enum status check_snapshot(const struct operation *o, const char **why)
{
    struct operation plain = *o;

    if (!snapshot_is_valid(o))
        return invalid("a malformed request for a snapshot", why);
    plain.flags &= ~(uint32_t)OPERATION_SNAPSHOT;
    plain.if_value = slice_of(NULL, 0);
    if (o->op == OP_SCAN)
        return invalid(plain.flags ? "a scan takes no other flag" : NULL, why);
    return check_one(&plain, why);
}

enum status operation_check(const struct operation *o, const char **why)
{
    const char *reason = NULL;
    enum status st = STATUS_TOO_LARGE;

    if (exec_is_guarded(o)) /* only a leader may write guard records */
        st = STATUS_BAD_MESSAGE;
    else if (o->flags & OPERATION_SNAPSHOT)
        st = check_snapshot(o, &reason);
    else if (o->op != OP_TRANSACT || o->value.size <= TRANSACT_BYTES_MAX)
        st = check_outer(o, &reason);
    else
        reason = too_large;
    if (why)
        *why = st == STATUS_OK ? NULL : reason;
    return st;
}

uint32_t operation_guards(const struct operation *o)
{
    uint32_t flags = o->flags;
    struct operation step;
    struct eval e;

    if (o->op == OP_EVAL && (uint8_t)o->argument == EVAL_MULTI &&
        eval_decode(o, &e) == STATUS_OK)
        for (struct reader r = reader_of(e.steps);
             operation_decode(&r, &step) == STATUS_OK;)
            flags |= step.flags;
    return flags & GUARDS;
}

unsigned operation_level(const struct operation *o)
{
    struct exec e;

    if (operation_guards(o) &
        (o->op == OP_EVAL || o->op == OP_CALL ? GUARDS : OPERATION_ONCE))
        return LEVEL_OF_GUARDS;
    if (transaction_has_calls(o))
        return LEVEL_OF_CALLS_IN_TRANSACTIONS;
    return o->op == OP_EXEC && exec_decode(o->value, &e) == STATUS_OK &&
                   e.flags & EXEC_LEVEL_11
               ? SINCE_11
               : 0;
}
