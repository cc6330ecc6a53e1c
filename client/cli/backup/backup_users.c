/* backup_users.c - see backup_users.h. */
#include "client/cli/backup/backup_users.h"

#include <stdlib.h>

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

static void warn_of_channel_rules(struct cli *cli, const struct access *a)
{
    for (unsigned i = 0; i < a->n_users; i++)
        if (access_user_has_channel_rules(&a->users[i])) {
            fprintf(cli->err, "coatcheck: restore: warning: the users' channel "
                    "rules need feature level 8, and nodes before 0.3.0 ignore "
                    "them: run `coatcheck upgrade`\n");
            return;
        }
}

static bool needs_level_9(const struct access_user *u)
{
    struct reader r = reader_of(u->rules.bytes);
    struct access_rule rule;

    while (access_rule_next(&r, &rule))
        if (rule.exact)
            return true;
    return access_user_has_all_channels(u);
}

static void warn_of_grants(struct cli *cli, const struct access *a)
{
    for (unsigned i = 0; i < a->n_users; i++)
        if (needs_level_9(&a->users[i])) {
            fprintf(cli->err, "coatcheck: restore: warning: the users' exact "
                    "keys and channel rules grant nothing below feature level "
                    "9: run `coatcheck upgrade`\n");
            return;
        }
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
    if (u->survey.map->level < LEVEL_OF_CHANNEL_RULES)
        warn_of_channel_rules(cli, &all);
    if (u->survey.map->level < LEVEL_OF_EXACT_KEYS)
        warn_of_grants(cli, &all);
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

    access_release(&g.its);
    return code == SERVES_ALREADY ? 0 : code;
}
