/* audit.c - see audit.h. */
#include "node/front/audit.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

#include "proto/archive/archive.h"
#include "proto/auth/access_change.h"
#include "proto/backup/backup.h"
#include "proto/base/log.h"
#include "proto/call/function.h"
#include "proto/map/map_change.h"
#include "proto/op/keyspace.h"
#include "proto/standby/standby.h"

struct audit {
    uv_mutex_t lock;
    struct audit_entry v[AUDIT_KEPT];
    unsigned n;
};

/* Makes an untrusted name safe to log: each invalid byte becomes '?'. */
static const char *sanitize(struct slice name, char text[AUDIT_TEXT_SIZE])
{
    size_t n = MIN_OF(name.size, (size_t)AUDIT_TEXT_SIZE - 1);

    for (size_t i = 0; i < n; i++)
        text[i] = (char)(access_name_fits(slice_of(name.data + i, 1))
                             ? name.data[i]
                             : '?');
    text[n] = 0;
    return text;
}

struct audit *audit_new(void)
{
    struct audit *a = xcalloc(1, sizeof *a);

    if (uv_mutex_init(&a->lock))
        out_of_memory(sizeof *a);
    return a;
}

void audit_free(struct audit *a)
{
    uv_mutex_destroy(&a->lock);
    free(a);
}

/* ---- refusals ---- */

static void write_count(struct audit_entry *e, instant now)
{
    if (e->count == e->written)
        return;
    log_audit(e->kind == REFUSAL_LOGIN ? "audit_wrong" : "audit_denied",
              "user=%s from=%s what=%s lacks=%s count=%" PRIu64, e->user,
              e->host, e->what, e->lacks, e->count - e->written);
    e->written = e->count;
    e->written_at = now;
}

static bool is_same(const struct audit_entry *a, const struct audit_entry *b)
{
    return a->kind == b->kind && !strcmp(a->user, b->user) &&
           !strcmp(a->host, b->host) && !strcmp(a->what, b->what) &&
           !strcmp(a->lacks, b->lacks);
}

/* Returns the entry that equals `e`, adding it if necessary. A full table
 * evicts its least recently seen entry. */
static struct audit_entry *find_or_add(struct audit *a,
                                       const struct audit_entry *e, instant now)
{
    struct audit_entry *oldest = a->v;

    for (unsigned i = 0; i < a->n; i++) {
        if (is_same(&a->v[i], e))
            return &a->v[i];
        if (a->v[i].last.ms < oldest->last.ms)
            oldest = &a->v[i];
    }
    if (a->n < AUDIT_KEPT)
        oldest = &a->v[a->n++];
    else
        write_count(oldest, now);
    *oldest = *e;
    return oldest;
}

static bool is_due(const struct audit_entry *e, instant now)
{
    return !e->written ||
           instant_since(now, e->written_at).ms >= AUDIT_EVERY_MS;
}

void audit_refused(struct audit *a, const struct refusal *r, instant now)
{
    struct audit_entry e = {.kind = r->kind, .what = r->what,
                            .lacks = r->lacks};
    const char *port = strrchr(r->from, ':');
    struct audit_entry *kept;

    sanitize(r->user, e.user);
    snprintf(e.host, sizeof e.host, "%.*s",
             (int)(port ? (size_t)(port - r->from) : strlen(r->from)), r->from);
    uv_mutex_lock(&a->lock);
    kept = find_or_add(a, &e, now);
    kept->count++;
    kept->last = now;
    if (is_due(kept, now))
        write_count(kept, now);
    uv_mutex_unlock(&a->lock);
}

void audit_tick(struct audit *a, instant now)
{
    uv_mutex_lock(&a->lock);
    for (unsigned i = 0; i < a->n; i++)
        if (is_due(&a->v[i], now))
            write_count(&a->v[i], now);
    uv_mutex_unlock(&a->lock);
}

static int latest_first(const void *x, const void *y)
{
    const struct audit_entry *a = x, *b = y;

    return (a->last.ms < b->last.ms) - (a->last.ms > b->last.ms);
}

unsigned audit_entries(struct audit *a, struct audit_entry out[AUDIT_KEPT])
{
    unsigned n;

    uv_mutex_lock(&a->lock);
    n = a->n;
    memcpy(out, a->v, n * sizeof *out);
    uv_mutex_unlock(&a->lock);
    qsort(out, n, sizeof *out, latest_first);
    return n;
}

void audit_reset(struct audit *a, instant now)
{
    uv_mutex_lock(&a->lock);
    while (a->n)
        write_count(&a->v[--a->n], now);
    uv_mutex_unlock(&a->lock);
}

/* ---- allowed actions ---- */

void audit_login(struct slice user, const char *from, const char *by)
{
    char name[AUDIT_TEXT_SIZE];

    log_audit("audit_login", "user=%s from=%s by=%s", sanitize(user, name),
              from, by);
}

void audit_node_request(struct slice user, const char *from, const char *what)
{
    char name[AUDIT_TEXT_SIZE];

    log_audit("audit_change", "user=%s from=%s what=%s", sanitize(user, name),
              from, what);
}

void audit_flush(struct slice user, const char *from, const char *what,
                 struct slice keyspace, bool allowed)
{
    char name[AUDIT_TEXT_SIZE], where[AUDIT_TEXT_SIZE];

    log_audit(allowed ? "audit_flush" : "audit_flush_denied",
              "user=%s from=%s what=%s keyspace=%s", sanitize(user, name), from,
              what, keyspace.size ? sanitize(keyspace, where) : "*");
}

static const char *keyspace_verb(struct slice value)
{
    struct keyspace_change c;

    if (keyspace_change_decode(value, false, &c) != STATUS_OK)
        return "unknown";
    return c.action == KEYSPACE_CREATE ? "create"
           : c.action == KEYSPACE_DROP ? "drop"
                                       : "alter";
}

static void describe_map_change(const struct map_change *c, char *text,
                                size_t size)
{
    if (c->kind == MAP_READ_LEASES)
        snprintf(text, size, "read_leases_%s", c->value ? "on" : "off");
    else
        snprintf(text, size, "map_change kind=%d node=%u group=%u value=%"
                 PRIu64, (int)c->kind, c->node, c->group, c->value);
}

/* Returns NULL unless `value` requests a change of the cluster's role. */
static const char *standby_verb(struct slice value)
{
    static const char *const verbs[STANDBY_KIND_LAST + 1] = {
        [STANDBY_DEPOSE] = "depose",   [STANDBY_DEMOTE] = "demote",
        [STANDBY_RESUME] = "resume",   [STANDBY_YIELD] = "yield",
        [STANDBY_PROMOTE] = "promote", [STANDBY_FORCE] = "promote_forced",
        [STANDBY_FORCE_NOW] = "promote_forced",
        [STANDBY_PREPARE] = "promote_forced",
        [STANDBY_RETURN] = "promote_deposed",
        [STANDBY_CANCEL] = "promote_cancel",
        [STANDBY_ABANDON] = "abandon_file",
        [STANDBY_FORCE_TORN] = "promote_torn",
        [STANDBY_SET_WAIT] = "startup_wait"};
    struct standby_request r;

    return standby_request_decode(value, &r) ? NULL : verbs[r.kind];
}

/* Describes `o` for the log. Returns false if the operation is not audited. */
static bool describe(const struct operation *o, char *text, size_t size)
{
    char name[AUDIT_TEXT_SIZE];
    struct access_change users;
    struct archive_request archive;
    struct backup_request backup;
    struct map_change map;
    struct eval e;

    if (o->op == OP_KEYSPACE)
        snprintf(text, size, "keyspace_%s name=%s", keyspace_verb(o->value),
                 sanitize(o->key, name));
    else if (o->op == OP_ACCESS &&
             access_change_decode(o->value, &users) == STATUS_OK)
        snprintf(text, size, "%s name=%s", access_change_name(users.kind),
                 sanitize(access_change_about(&users), name));
    else if (o->op == OP_MAP && map_change_decode(o->value, &map) == STATUS_OK)
        describe_map_change(&map, text, size);
    else if (o->op == OP_BACKUP &&
             backup_request_decode(o->value, &backup) == STATUS_OK &&
             (backup.what == BACKUP_PIN || backup.what == BACKUP_HOLD))
        snprintf(text, size, "backup group=%u", backup.group);
    else if (o->op == OP_ARCHIVE &&
             archive_request_decode(o->value, &archive) == STATUS_OK &&
             (archive.kind == ARCHIVE_START || archive.kind == ARCHIVE_STOP))
        snprintf(text, size, "archive_%s",
                 archive.kind == ARCHIVE_START ? "start" : "stop");
    else if (o->op == OP_ARCHIVE && standby_verb(o->value))
        snprintf(text, size, "standby_%s", standby_verb(o->value));
    else if (eval_is_of_libraries(o) && eval_decode(o, &e) == STATUS_OK &&
             e.kind == EVAL_LIBRARIES_CHANGE)
        snprintf(text, size, "function_%s",
                 function_subcommand_name(function_subcommand_of(&e)));
    else
        return false;
    return true;
}

void audit_request(struct slice user, const char *from, uint64_t id,
                   const struct operation *o)
{
    char name[AUDIT_TEXT_SIZE], what[160];

    if (describe(o, what, sizeof what))
        log_audit("audit_change", "user=%s from=%s request=%" PRIu64 " what=%s",
                  sanitize(user, name), from, id, what);
}

void audit_reply(struct slice user, const char *from, uint64_t id,
                 enum op op, const struct operation_reply *r)
{
    char name[AUDIT_TEXT_SIZE];

    log_audit("audit_result", "user=%s from=%s request=%" PRIu64 " op=%s "
              "status=%s epoch=%" PRIu64, sanitize(user, name), from, id,
              operation_kind(op)->name, status_name(r->status), r->version);
}
