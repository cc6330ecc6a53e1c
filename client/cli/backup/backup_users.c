/* backup_users.c - see backup_users.h. */
#include "client/cli/backup/backup_users.h"

#include <stdlib.h>

#include "proto/auth/channel_rules.h"
#include "proto/auth/old_rules.h"

enum { SERVES_ALREADY = -1 };

int backup_users_save(struct cli *cli, struct backup_manifest *m)
{
    struct users u;
    int code = users_read(cli, "backup", &u);

    buf_clear(&m->access);
    u.access.n_tickets = 0;
    if (!code)
        access_encode(&u.access, &m->access);
    users_release(&u);
    return code;
}

/* Merges two sorted arrays of structs that begin with a name; `own` wins ties.
 * The caller frees the result. */
static void *merged(const void *own, unsigned n_own, const void *others,
                    unsigned n_others, size_t size, unsigned *n)
{
    const uint8_t *a = own, *b = others;
    uint8_t *all = xcalloc(n_own + n_others + 1, size);

    for (*n = 0; n_own || n_others; ++*n) {
        struct slice x = {0}, y = {0};
        int order = !n_own - !n_others;
        if (!order) {
            memcpy(&x, a, sizeof x);
            memcpy(&y, b, sizeof y);
            order = slice_compare(x, y);
        }
        memcpy(all + *n * size, order <= 0 ? a : b, size);
        if (order <= 0) {
            a += size;
            n_own--;
        }
        if (order >= 0) {
            b += size;
            n_others--;
        }
    }
    return all;
}

struct saved_users {
    const struct backup_manifest *m;
    struct access its;
};

/* A backup of the first format does not say whether its patterns were grants:
 * 0.3.0 and 0.4.0 write it alike. Taking them away could stop applications, so
 * the operator decides. An archive's catalog, which has no groups, has that
 * format at every level. */
static void warn_of_grants(struct cli *cli, const struct backup_manifest *m)
{
    struct buf kept = {0};
    struct access a = {0};

    if (m->n_groups && old_rules_keep(buf_slice(&m->access), m->level, &kept) &&
        access_decode(buf_slice(&kept), &a, NULL) == STATUS_OK)
        for (const struct access_user *u = a.users; u < a.users + a.n_users;
             u++)
            if (channel_rules_only_restrict(u))
                fprintf(cli->err, "coatcheck: restore: warning: the channel "
                        "patterns of user %.*s grant their channels, which "
                        "they did not before 0.4.0: to have them only "
                        "restrict, run ACL SETUSER %.*s &%s\n",
                        (int)u->name.size, (const char *)u->name.data,
                        (int)u->name.size, (const char *)u->name.data,
                        CHANNEL_RULES_RESTRICT);
    access_release(&a);
    buf_release(&kept);
}

static int plan(struct cli *cli, const struct users *u,
                struct users_change *c, struct buf *body)
{
    const struct saved_users *g = c->user;
    const struct access *own = &u->access;
    struct access all = {.guarded = own->guarded || g->its.guarded};

    /* Stop if the cluster is already open: an attempt whose reply was lost has
     * succeeded. */
    if (!u->survey.map->restoring)
        return SERVES_ALREADY;
    all.users = merged(own->users, own->n_users, g->its.users, g->its.n_users,
                       sizeof *all.users, &all.n_users);
    all.roles = merged(own->roles, own->n_roles, g->its.roles, g->its.n_roles,
                       sizeof *all.roles, &all.n_roles);
    /* `created` is a map epoch of the old cluster, which could recur in this
     * one, so restored users get the current epoch instead. */
    for (unsigned i = 0; i < all.n_users; i++)
        if (!access_user_find(own, all.users[i].name))
            all.users[i].created = u->survey.map->epoch;
    if (all.guarded && !own->guarded && !all.n_users)
        fprintf(cli->err, "coatcheck: restore: warning: the backup requires a "
                "login and has no users: restart the nodes with requirepass\n");
    buf_u32(body, g->m->next_keyspace);
    buf_u32(body, g->m->next_together);
    access_encode(&all, body);
    access_release(&all);
    return 0;
}

int backup_users_restore(struct cli *cli, const struct backup_manifest *m)
{
    struct saved_users g = {.m = m};
    struct users_change c = {.what = "restore", .plan = plan, .user = &g,
                             .kind = ACCESS_RESTORED, .only_admits = true};
    const char *why;
    int code = access_decode(buf_slice(&m->access), &g.its, &why) == STATUS_OK
                   ? users_change(cli, &c)
                   : cli_error(cli, EXIT_REFUSED, "restore: its users cannot "
                               "be read: %s", why);

    if (!code)
        warn_of_grants(cli, m);
    access_release(&g.its);
    return code == SERVES_ALREADY ? 0 : code;
}
