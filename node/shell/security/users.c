/* users.c - see users.h. The file: header | cluster id | document. */
#include "node/shell/security/users.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/frontends.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/scripts/libraries.h"
#include "node/shell/security/initial_admin.h"
#include "node/shell/threads/main_loop.h"
#include "proto/auth/access_change.h"
#include "proto/auth/old_rules.h"
#include "proto/auth/rights.h"
#include "proto/base/log.h"
#include "proto/levels.h"
#include "rpc/tls/secret.h"

enum { FILE_LEVEL = 1, SAVE_AGAIN_TICKS = 100, WARN_AGAIN_TICKS = 600 };
enum { RECORD_AGAIN_TICKS = 3, RECORD_MS = 1000 };
static const char name[] = "access"; /* file name and magic string */
static const char mark[] = "logins";

/* A marked node knew the users, and expects the newer document. */
static bool is_unknown(const struct node *n, const struct rights *t,
                       uint64_t access_epoch)
{
    return !rights_is_guarded(t) && !n->logins_marked &&
           rights_access(t)->epoch < access_epoch;
}

static enum status build(const struct node *n, struct slice document,
                         struct rights **out)
{
    struct buf kept = {0};
    const bool is_old = !n->users_modern && old_rules_keep(document, 0, &kept);
    const enum status st =
        rights_new_with_default(is_old ? buf_slice(&kept) : document,
                                slice_str(n->requirepass_hash), out);

    if (st == STATUS_OK && is_old)
        rights_set_source(*out, document);
    if (st == STATUS_OK && n->logins_marked)
        rights_require_login(*out);
    buf_release(&kept);
    return st;
}

static struct rights *rebuild(const struct node *n, const struct rights *from)
{
    struct rights *t;

    if (build(n, rights_bytes(from), &t) != STATUS_OK)
        node_die("users", "cannot copy the table");
    return t;
}

/* Updates n->users_modern for the node's newest document, and returns true if
 * that changed it. The cluster rewrites its users before it raises its level,
 * so the document that a modern map names is modern, like all later ones. */
static bool note_document(struct node *n, struct slice document)
{
    const bool before = n->users_modern;

    n->users_modern = !old_rules_hold_at(n->access_level) &&
                      (before || access_epoch(document) >= n->access_epoch);
    return n->users_modern != before;
}

/* ---- remembering that logins are required ---- */

static bool use_mark(const struct node *n, int (*use)(const char *path))
{
    char path[sizeof n->dir.path + sizeof mark];

    snprintf(path, sizeof path, "%s/%s", n->dir.path, mark);
    return !use(path);
}

static int find_file(const char *path)
{
    return access(path, F_OK);
}

static void mark_logins(struct node *n, const struct cluster_map *map)
{
    static const char text[] = "This node requires a login. It removes this "
                               "file once the cluster has recorded that.\n";
    const struct rights *t = n->loops[0].rights;

    if (!n->o.requirepass[0] || map->level < LEVEL_OF_REQUIRED_LOGINS ||
        n->logins_marked || n->logins_recorded || rights_is_guarded(t) ||
        is_unknown(n, t, map->access_epoch))
        return;
    n->logins_marked = true;
    if (file_replace(n->dir.path, mark, slice_str(text)) != STATUS_OK)
        log_warn("mark_not_kept", "path=%s/%s", n->dir.path, mark);
}

/* Call when `t` has been saved. */
static void unmark_logins(struct node *n, const struct rights *t)
{
    if (!rights_is_guarded(t) || n->users_unsaved)
        return;
    if (n->logins_marked)
        use_mark(n, unlink);
    n->logins_marked = false;
    n->logins_recorded = true;
}

/* The reply is dropped, as it names no request for libraries. */
static void record_logins(struct loop *l)
{
    const struct access_change c = {
        ACCESS_LOGINS, rights_access(l->rights)->epoch, slice_str("\1")};
    const instant now = node_now();
    struct request q = {.from = {.conn = LIBRARIES_CONN},
                        .operation = {.op = OP_ACCESS, .key = slice_str("-")},
                        .deadline = instant_add(now, MS(RECORD_MS))};
    struct buf value = {0};

    access_change_encode(&c, &value);
    q.operation.value = buf_slice(&value);
    loop_step(
        l, &(struct event){.type = EVENT_REQUEST, .now = now, .request = &q});
    buf_release(&value);
}

/* ---- publishing to the loops ---- */

struct rights_post {
    struct post post;
    struct rights *rights;
    bool unknown;
};

static void run_rights(struct loop *l, struct post *p)
{
    struct rights_post *x = CONTAINER_OF(p, struct rights_post, post);
    struct rights *before = l->rights;

    l->rights = x->rights;
    l->rights_unknown = x->unknown;
    frontends_rights_changed(l);
    rights_free(before);
    free(x);
}

static void publish(struct node *n, struct rights *t, bool unknown)
{
    for (unsigned i = 0; i < n->n_loops; i++) {
        struct rights_post *x = xcalloc(1, sizeof *x);
        *x = (struct rights_post){.post = {.run = run_rights},
                                  .rights = rights_ref(t),
                                  .unknown = unknown};
        post_to(&n->loops[0], &n->loops[i], &x->post);
    }
}

struct map_call {
    const struct cluster_map *map;
    enum status status;
};

static void run_follow(struct loop *first, void *arg)
{
    const struct map_call *c = arg;
    struct node *n = first->node;
    struct rights *t;

    n->access_epoch = c->map->access_epoch;
    n->access_level = c->map->level;
    mark_logins(n, c->map);
    if (!note_document(n, rights_bytes(first->rights)) &&
        is_unknown(n, first->rights, n->access_epoch) == first->rights_unknown)
        return;
    t = rebuild(n, first->rights);
    publish(n, t, is_unknown(n, t, n->access_epoch));
    rights_free(t);
}

void users_follow_map(struct node *n, const struct cluster_map *map)
{
    main_loop_call(n, run_follow, &(struct map_call){.map = map});
}

/* ---- the file ---- */

static void keep(struct node *n)
{
    struct slice document = rights_bytes(n->loops[0].rights);
    struct buf b = {0};

    buf_grow(&b, FILE_HEADER_BYTES);
    buf_append(&b, n->dir.cluster, ID_BYTES);
    buf_append(&b, document.data, document.size);
    file_seal(&b, name, FILE_LEVEL);
    n->users_unsaved = file_keep(n->dir.path, name, buf_slice(&b)) != STATUS_OK;
    if (n->users_unsaved)
        log_error("users_not_saved", "epoch=%" PRIu64, access_epoch(document));
    buf_release(&b);
}

void users_save(struct node *n)
{
    const struct access *a;
    struct rights *t;

    note_document(n, shard_access(n->loops[0].shard));
    if (build(n, shard_access(n->loops[0].shard), &t) != STATUS_OK)
        node_die("users", "the shard has taken what cannot be read");
    a = rights_access(t);
    log_audit("audit_users", "epoch=%" PRIu64 " users=%u roles=%u", a->epoch,
              a->n_users, a->n_roles);
    /* Publish before saving, so that a revocation does not wait for the
     * disk. */
    publish(n, t, is_unknown(n, t, n->access_epoch));
    post_flush(&n->loops[0]);
    keep(n);
    unmark_logins(n, t);
    rights_free(t);
}

static enum status enter(struct node *n, const struct cluster_map *map)
{
    struct rights *none;

    if (!rights_is_guarded(n->loops[0].rights))
        return STATUS_OK;
    if (n->dir.init == INIT_STATE_CREATED && map->access_epoch) {
        keep(n);
        return n->users_unsaved ? STATUS_IO_ERROR : STATUS_OK;
    }
    if (!map->access_epoch)
        log_warn("initial_admin_ignored", "why=\"%s\"",
                 "the cluster was formed without users, and is open");
    if (build(n, slice_of("", 0), &none) != STATUS_OK)
        node_die("users", "cannot create an empty table");
    publish(n, none, is_unknown(n, none, map->access_epoch));
    rights_free(none);
    return STATUS_OK;
}

static void run_enter(struct loop *first, void *arg)
{
    struct map_call *c = arg;

    c->status = enter(first->node, c->map);
}

enum status users_enter(struct node *n, const struct cluster_map *map)
{
    struct map_call c = {.map = map};

    main_loop_call(n, run_enter, &c);
    return c.status;
}

void users_tick(struct node *n)
{
    struct loop *l = &n->loops[0];
    const struct access *a = rights_access(l->rights);

    if (n->users_unsaved && l->ticks % SAVE_AGAIN_TICKS == 0)
        keep(n);
    if (!l->shard || l->closing)
        return;
    if (a->guarded && !a->n_users && l->ticks % WARN_AGAIN_TICKS == 1)
        log_error("no_login_possible", "why=\"%s\"", USERS_NO_LOGIN);
    mark_logins(n, shard_map(l->shard));
    unmark_logins(n, l->rights);
    if (n->logins_marked && l->ticks % RECORD_AGAIN_TICKS == 0)
        record_logins(l);
}

static enum status unseal(const struct node *n, const struct buf *bytes,
                          struct rights **out)
{
    struct slice rest;
    enum status st = file_unseal(bytes, name, FILE_LEVEL, &rest);

    *out = NULL;
    if (st != STATUS_OK)
        return st;
    if (rest.size <= ID_BYTES ||
        memcmp(rest.data, n->dir.cluster, ID_BYTES) != 0)
        return STATUS_CORRUPT;
    st = build(n, slice_of(rest.data + ID_BYTES, rest.size - ID_BYTES), out);
    return st == STATUS_OK || st == STATUS_WRONG_VERSION ? st : STATUS_CORRUPT;
}

static enum status check(const void *node, const struct buf *bytes)
{
    struct rights *t;
    enum status st = unseal(node, bytes, &t);

    rights_free(t);
    return st;
}

static enum status read_initial_admin(const struct node *n, struct rights **out,
                                      char *error)
{
    const char *path = n->o.initial_admin_password_file;
    struct buf document = {0};
    const char *fault = initial_admin_document(path, &document);

    if (fault)
        snprintf(error, DATADIR_ERROR_SIZE,
                 "initial-admin-password-file: %.300s: %s", path, fault);
    else if (build(n, buf_slice(&document), out) != STATUS_OK)
        node_die("users", "the initial admin is not valid");
    buf_release(&document);
    return fault ? STATUS_DENIED : STATUS_OK;
}

enum status users_open(struct node *n, char *error)
{
    struct rights *t = NULL;
    struct buf bytes = {0};
    enum status st = STATUS_NOT_FOUND;

    if (n->o.requirepass[0] &&
        secret_hash(slice_str(n->o.requirepass), n->requirepass_hash))
        node_die("users", "there is not enough memory to hash requirepass");
    n->logins_marked = use_mark(n, find_file);
    if (n->dir.init == INIT_STATE_ACTIVE)
        st = file_recall(n->dir.path, name, check, n, &bytes);
    if (st == STATUS_OK)
        st = unseal(n, &bytes, &t);
    buf_release(&bytes);
    if (st == STATUS_WRONG_VERSION || st == STATUS_DENIED) {
        datadir_explain(&n->dir, st, name, error);
        return st;
    }
    if (st != STATUS_OK && st != STATUS_NOT_FOUND)
        log_warn("users_not_read", "path=%s/%s status=%s", n->dir.path, name,
                 status_name(st));
    if (n->dir.init < INIT_STATE_ACTIVE &&
        n->o.initial_admin_password_file[0] && read_initial_admin(n, &t, error))
        return STATUS_DENIED;
    if (!t && build(n, slice_of("", 0), &t) != STATUS_OK)
        node_die("users", "cannot create an empty table");
    n->access_epoch = n->dir.map ? n->dir.map->access_epoch : 0;
    n->access_level = n->dir.map ? n->dir.map->level : 0;
    if (note_document(n, rights_bytes(t))) {
        struct rights *narrow = t;

        t = rebuild(n, narrow);
        rights_free(narrow);
    }
    for (unsigned i = 0; i < n->n_loops; i++) {
        struct loop *l = &n->loops[i];
        rights_free(l->rights);
        l->rights = rights_ref(t);
        l->rights_unknown = n->dir.init == INIT_STATE_ACTIVE &&
                            is_unknown(n, l->rights, n->access_epoch);
    }
    rights_free(t);
    return STATUS_OK;
}
