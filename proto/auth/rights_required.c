/* rights_required.c - the rights that each operation requires; see rights.h. */
#include "proto/auth/rights.h"

#include "proto/auth/channel_rules.h"
#include "proto/base/glob.h"
#include "proto/call/call_keys.h"
#include "proto/call/calls.h"
#include "proto/call/eval.h"
#include "proto/call/exec.h"
#include "proto/call/key_event.h"
#include "proto/map/map_change.h"
#include "proto/op/await.h"
#include "proto/op/guard.h"
#include "proto/op/scan.h"
#include "proto/op/watch.h"

static const struct {
    const char *name, *text;
} lacks[] = {
    [LACK_NOTHING] = {"nothing", ""},
    [LACK_READ] = {"read", "the user may not read this key"},
    [LACK_WRITE] = {"write", "the user may not write this key"},
    [LACK_RANGE] = {"range", "a scan or watch must stay within one prefix that "
                             "the user may read"},
    [LACK_OPERATE] = {"operate", "that needs the right `operate`"},
    [LACK_KEYSPACES] = {"keyspaces", "that needs the right `keyspaces`"},
    [LACK_BACKUP] = {"backup", "that needs the right `operate` and read access "
                               "to all keys"},
    [LACK_LIBRARIES] = {"libraries", "that needs read and write access to all "
                                     "keys of all keyspaces"},
    [LACK_ADMIN] = {"admin", "only an admin may do that"},
    [LACK_COMMAND] = {"command", "a command rule of the user or of one of its "
                                 "roles denies this command"},
    [LACK_FLUSH] = {"command", "deleting a whole keyspace counts as FLUSHDB, "
                               "which is denied to the user"},
    [LACK_CHANNEL] = {"channel", "the user may not use this channel"},
};

const char *lack_name(enum lack lack)
{
    return lacks[lack].name;
}

const char *lack_text(enum lack lack)
{
    return lacks[lack].text;
}

enum lack rights_lack(const struct holder *h, enum right right)
{
    return h->rights & right          ? LACK_NOTHING
           : right == RIGHT_OPERATE   ? LACK_OPERATE
           : right == RIGHT_KEYSPACES ? LACK_KEYSPACES
                                      : LACK_ADMIN;
}

static enum lack for_key(const struct holder *h, unsigned rights,
                         uint64_t keyspace, struct slice key)
{
    if (rights & RIGHT_WRITE &&
        !rights_cover_key(h, RIGHT_WRITE, keyspace, key))
        return LACK_WRITE;
    if (rights & RIGHT_READ && !rights_cover_key(h, RIGHT_READ, keyspace, key))
        return LACK_READ;
    return LACK_NOTHING;
}

/* Returns the rights that `o` needs on its key, or 0 if it is not a key
 * operation. */
static unsigned needs(const struct operation *o)
{
    bool reveals = o->flags & (OPERATION_PREVIOUS | OPERATION_IF_VALUE);

    switch (o->op) {
    case OP_GET:
    case OP_COPY:
        return RIGHT_READ;
    case OP_SET:
    case OP_DELETE:
    case OP_APPEND:
    case OP_SET_RANGE:
    case OP_EXPIRE:
        return reveals ? RIGHTS_OF_KEYS : RIGHT_WRITE;
    case OP_INCR:
    case OP_INCR_FLOAT:
    case OP_SET_BIT:
    case OP_RENAME:
        return RIGHTS_OF_KEYS;
    default:
        return 0;
    }
}

static enum lack for_keys(const struct holder *h, uint64_t keyspace,
                          const struct operation *o)
{
    unsigned rights = needs(o);
    enum lack lack = rights ? for_key(h, rights, keyspace, o->key)
                            : rights_lack(h, RIGHT_ADMIN);

    return !lack && operation_has_target(o->op)
               ? for_key(h, RIGHT_WRITE, keyspace, o->value)
               : lack;
}

/* Checks a transaction's comparison, which needs READ. For a version, WRITE
 * also suffices, because a conditional write can compare it too. */
static enum lack for_compare(const struct holder *h, uint64_t keyspace,
                             const struct compare *c)
{
    return c->what == COMPARE_VERSION &&
                   rights_cover_key(h, RIGHT_WRITE, keyspace, c->key)
               ? LACK_NOTHING
               : for_key(h, RIGHT_READ, keyspace, c->key);
}

static enum lack for_calls(const struct holder *h, uint64_t keyspace,
                           const struct operation *o);

/* Checks the comparisons and both branches of a transaction, whichever will
 * run. The operation's own key matters only with a fencing token; otherwise it
 * is just for routing. */
static enum lack for_transaction(const struct holder *h, uint64_t keyspace,
                                 const struct operation *o)
{
    enum lack lack = o->flags & OPERATION_IF_FENCE
                         ? for_key(h, RIGHT_WRITE, keyspace, o->key)
                         : LACK_NOTHING;
    struct transaction t;
    struct operation inner;
    struct compare c;

    if (transaction_decode(o->value, &t) != STATUS_OK)
        return LACK_ADMIN;
    for (unsigned i = 0; i < t.n_compares && !lack; i++)
        lack = transaction_compare(&t.compares, &c) == STATUS_OK
                   ? for_compare(h, keyspace, &c)
                   : LACK_ADMIN;
    for (unsigned i = 0; i < t.n_then + t.n_else && !lack; i++)
        lack = operation_decode(&t.operations, &inner) ? LACK_ADMIN
               : operation_has_calls(inner.op) ? for_calls(h, keyspace, &inner)
                                               : for_keys(h, keyspace, &inner);
    /* An empty transaction still adds a log entry, so it requires WRITE. */
    return lack || t.n_compares + t.n_then + t.n_else
               ? lack
               : for_key(h, RIGHT_WRITE, keyspace, o->key);
}

/* ---- calls ---- */

struct key_check {
    const struct holder *h;
    uint64_t keyspace;
    struct call_words w;
    struct buf room;
    enum lack lack;
    uint32_t place; /* argument index of the last key checked */
    bool named;     /* a key or a granted channel was checked */
};

static bool check_argument(void *arg, uint32_t place, unsigned use)
{
    struct key_check *x = arg;
    unsigned rights = (use & USE_READ ? RIGHT_READ : 0) |
                      (use & USE_WRITE ? RIGHT_WRITE : 0);

    x->named = true;
    x->place = place;
    x->lack = for_key(x->h, rights, x->keyspace, x->w.words[place]);
    return !x->lack;
}

static void check_arguments(struct key_check *x)
{
    if (!call_keys(&x->w, check_argument, x))
        return;
    x->place = 0;
    if (call_reads_any(&x->w))
        x->lack = for_key(x->h, RIGHT_READ, x->keyspace, slice_of("", 0));
}

enum lack rights_lack_for_call(const struct holder *h, uint64_t keyspace,
                               const struct call_words *w, uint32_t *place)
{
    struct key_check x = {.h = h, .keyspace = keyspace, .w = *w};

    if ((h->rights & RIGHTS_OF_KEYS) != RIGHTS_OF_KEYS)
        check_arguments(&x);
    *place = x.place;
    return x.lack;
}

static void check_call(struct key_check *x, const struct operation *o)
{
    if (call_decode(o, &x->room, &x->w) != STATUS_OK)
        x->lack = LACK_ADMIN;
    else if (x->w.kind->number != CALL_MESSAGE)
        check_arguments(x);
    else if (channel_is_notification(x->w.words[2]))
        /* Only a user with access to all keys may publish on a keyspace
         * notification channel. */
        x->lack = LACK_WRITE;
    else if (channel_rules_grant(x->h, RIGHT_WRITE, x->w.words[2], false))
        x->named = true;
    else
        x->lack = for_key(x->h, RIGHT_WRITE, x->keyspace, x->w.words[2]);
}

static void check_exec(struct key_check *x, struct slice value)
{
    struct exec_check check;
    struct operation call;
    struct reader r;
    struct exec e;

    if (exec_decode(value, &e) != STATUS_OK) {
        x->lack = LACK_ADMIN;
        return;
    }
    r = reader_of(e.checks);
    while (!x->lack && exec_check_decode(&r, &check) == STATUS_OK) {
        x->named = true;
        x->lack = for_key(x->h, RIGHT_READ, x->keyspace, check.key);
    }
    r = reader_of(e.calls);
    while (!x->lack && operation_decode(&r, &call) == STATUS_OK)
        check_call(x, &call);
}

/* Checks the keys in the arguments of Redis commands. The operation's own key
 * is only for routing. But a write that names no other key still adds a log
 * entry, so it requires WRITE on that key. */
static enum lack for_calls(const struct holder *h, uint64_t keyspace,
                           const struct operation *o)
{
    struct key_check x = {.h = h, .keyspace = keyspace};

    if ((h->rights & RIGHTS_OF_KEYS) == RIGHTS_OF_KEYS)
        return LACK_NOTHING;
    if (o->op == OP_EXEC)
        check_exec(&x, o->value);
    else
        check_call(&x, o);
    buf_release(&x.room);
    return x.lack || x.named || o->op == OP_LOOK
               ? x.lack
               : for_key(h, RIGHT_WRITE, keyspace, o->key);
}

/* ---- other operations ---- */

/* Returns true if the user may read either the scan's range or the literal
 * prefix of its pattern. Either suffices, because the scan visits only keys
 * that are in both. */
static bool may_scan(const struct holder *h, uint64_t keyspace,
                     const struct scan *s)
{
    struct buf prefix = {0};
    bool may;

    if (rights_cover(h, RIGHT_READ, keyspace, rights_span(s->begin, s->end)))
        return true;
    glob_prefix(s->pattern, &prefix);
    may = rights_cover(h, RIGHT_READ, keyspace, buf_slice(&prefix));
    buf_release(&prefix);
    return may;
}

static enum lack for_range(const struct holder *h, uint64_t keyspace,
                           const struct operation *o)
{
    struct watch_request w;
    struct scan scan;
    bool may = false;

    if (o->op == OP_SCAN && scan_decode(o->value, &scan) == STATUS_OK)
        may = scan_is_get(&scan) ? !for_key(h, RIGHT_READ, keyspace, scan.key)
                                 : may_scan(h, keyspace, &scan);
    else if (o->op == OP_WATCH && watch_decode(o->value, &w) == STATUS_OK)
        may = (w.kind == WATCH_KEY ? rights_cover_key : rights_cover)(
            h, RIGHT_READ, keyspace,
            w.kind == WATCH_RANGE ? rights_span(w.begin, w.end) : w.begin);
    return may ? LACK_NOTHING : LACK_RANGE;
}

/* A wait that takes turns delays other consumers, so it needs their rights. */
static enum lack for_await(const struct holder *h, uint64_t keyspace,
                           const struct operation *o)
{
    struct await a;

    if (await_decode(o, &a) != STATUS_OK || a.kind == AWAIT_KEY_EVENTS ||
        a.more_keys.size)
        return LACK_ADMIN;
    /* Whoever may take a lock may wait for it, and end that wait. */
    if (a.kind == AWAIT_LOCK ||
        (a.kind == AWAIT_OVER && !for_key(h, RIGHT_WRITE, keyspace, a.key)))
        return for_key(h, RIGHT_WRITE, keyspace, a.key);
    return for_key(h,
                   a.kind == AWAIT_ELEMENTS || a.kind == AWAIT_GROUP
                       ? RIGHTS_OF_KEYS
                       : RIGHT_READ,
                   keyspace, a.key);
}

static enum lack for_backup(const struct holder *h)
{
    enum { BACKS_UP = RIGHT_OPERATE | RIGHT_READ };

    return (h->rights & BACKS_UP) == BACKS_UP ? LACK_NOTHING : LACK_BACKUP;
}

/* Checks a change of the cluster map. Most need an admin; an operator may make
 * those that a node restart needs and that move no data. */
static enum lack for_map(const struct holder *h, struct slice value)
{
    struct map_change c;

    if (map_change_decode(value, &c) != STATUS_OK)
        return rights_lack(h, RIGHT_ADMIN);
    if (c.kind == MAP_BACKUP_DONE)
        return for_backup(h);
    return (c.kind == MAP_NODE_STATE && c.value != NODE_LEAVING) ||
                   c.kind == MAP_REPLICA_FIRST || c.kind == MAP_PAUSE ||
                   c.kind == MAP_NOTIFY
               ? rights_lack(h, RIGHT_OPERATE)
               : rights_lack(h, RIGHT_ADMIN);
}

enum lack rights_lack_for(const struct holder *h, uint64_t keyspace,
                          const struct operation *o)
{
    if (h->rights & RIGHT_ADMIN)
        return LACK_NOTHING;
    switch (o->op) {
    case OP_TRANSACT:
        return for_transaction(h, keyspace, o);
    case OP_CALL:
    case OP_LOOK:
    case OP_EXEC:
        return for_calls(h, keyspace, o);
    case OP_EVAL: /* keys are checked as the script accesses them */
        /* Changing a library requires access to all keys, because its functions
         * run with their callers' rights. */
        if ((uint8_t)o->argument == EVAL_LIBRARIES_CHANGE)
            return for_key(h, RIGHTS_OF_KEYS, RIGHTS_NO_KEYSPACE,
                           slice_str(""))
                       ? LACK_LIBRARIES
                       : LACK_NOTHING;
        return (uint8_t)o->argument == EVAL_FLUSH
                   ? rights_lack(h, RIGHT_OPERATE)
                   : rights_lack_for_scripts(h);
    case OP_DELETE: /* with ANY_GROUP, a no-op that touches no key */
        if (once_is_claim(o)) /* likewise; its sender is a frontend */
            return LACK_NOTHING;
        return o->flags & OPERATION_ANY_GROUP ? rights_lack_for_scripts(h)
                                              : for_keys(h, keyspace, o);
    case OP_SCAN:
    case OP_WATCH:
        return for_range(h, keyspace, o);
    case OP_AWAIT:
        return for_await(h, keyspace, o);
    /* Anyone may end a client session, because only its owner knows its ID. */
    case OP_LEAVE:
        return LACK_NOTHING;
    case OP_KEYSPACE:
        return rights_lack(h, RIGHT_KEYSPACES);
    case OP_PLAN:
        return rights_lack(h, RIGHT_OPERATE);
    case OP_MAP:
        return for_map(h, o->value);
    case OP_BACKUP:
    case OP_ACCESS_READ: /* a backup includes the users */
        return for_backup(h);
    default:
        return for_keys(h, keyspace, o);
    }
}
