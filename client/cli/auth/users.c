/* users.c - see users.h. */
#include "client/cli/auth/users.h"

#include <stdlib.h>
#include <time.h>

#include "client/cli/admin/current_map.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/report.h"
#include "proto/auth/login.h"
#include "rpc/tls/secret.h"
#include "rpc/types.h"

enum { TRY_MS = 2000, PAUSE_MS = 50, POLL_MS = 10, TICKET_MS = 600000 };
enum { DOWN_MS = 5000 }; /* a node that is silent for so long is down */

static uint64_t try_ms(const struct cli *cli)
{
    return MIN_OF(cli->timeout, (unsigned)TRY_MS);
}

uint64_t users_clock(const struct survey *s)
{
    return s->clock_ms ? s->clock_ms : (uint64_t)time(NULL) * 1000;
}

/* ---- reading ---- */

static int fetch(struct cli *cli, const char *what, struct users *u)
{
    uint64_t end = meta_request_now() + cli->timeout;
    struct meta_request_answer a = {0};
    const char *why;

    for (unsigned turn = 0;; turn++) {
        meta_request_ask(&u->survey, turn, OP_ACCESS_READ, slice_of("", 0),
                         try_ms(cli), &a);
        if (!meta_request_may_retry(&a) || meta_request_now() >= end)
            break;
        meta_request_pause(PAUSE_MS);
    }
    u->bytes = a.value;
    /* A read changes nothing, so report an unknown outcome as a plain
     * failure. */
    if (a.status == STATUS_UNKNOWN)
        a.status = STATUS_UNAVAILABLE;
    if (a.status)
        return meta_request_fail(cli, what, &a);
    return access_decode(buf_slice(&u->bytes), &u->access, &why) == STATUS_OK
               ? 0
               : cli_error(cli, EXIT_REFUSED, "%s: cannot read the users: %s",
                           what, why);
}

int users_read(struct cli *cli, const char *what, struct users *u)
{
    int code;

    *u = (struct users){0};
    code = survey_map(cli, &u->survey);
    if (code)
        return code;
    if (!u->survey.map)
        return cli_fail(cli, what, COAT_NOT_INITIALISED, "");
    return fetch(cli, what, u);
}

void users_release(struct users *u)
{
    survey_release(&u->survey);
    access_release(&u->access);
    buf_release(&u->bytes);
}

/* ---- waiting for the nodes ---- */

/* Asks each node which version of the user list it has applied. The requests
 * are anonymous, because the change may affect our own login. Keeps the lagging
 * nodes in `asks`, and returns their count.
 *
 * A node that answers neither directly nor through another node is down or cut
 * off. It serves at most stale reads, so it is only named. */
static unsigned poll_nodes(struct cli *cli, const struct users_change *c,
                           struct ask *asks, unsigned n)
{
    unsigned behind = 0;

    ask_all(asks, n, MS(c->only_admits
                            ? try_ms(cli)
                            : MIN_OF(cli->timeout, (unsigned)DOWN_MS)));
    for (unsigned i = 0; i < n; i++) {
        struct auth_reply m = {0};
        bool answers = !asks[i].status &&
                       !auth_reply_decode(buf_slice(&asks[i].reply), &m);
        ask_release(&asks[i], 1);
        if (!answers)
            fprintf(cli->err, "coatcheck: %s: the node at %s is unreachable "
                    "(%s): it applies this change when it rejoins\n", c->what,
                    (const char *)asks[i].user, asks[i].detail);
        else if (m.epoch < c->epoch)
            asks[behind++] = asks[i];
    }
    return behind;
}

/* Fails if a reachable node still enforces the old rights. */
static int wait_for_nodes(struct cli *cli, const struct survey *s,
                          const struct users_change *c)
{
    struct ask *asks = xcalloc(s->n_nodes + 1, sizeof *asks);
    uint64_t end = meta_request_now() + cli->timeout;
    unsigned n = s->n_nodes;

    for (unsigned i = 0; i < n; i++) {
        asks[i] = survey_ask(s, &s->nodes[i], MESSAGE_AUTH);
        asks[i].anonymous = true;
        asks[i].user = s->nodes[i].text;
    }
    for (bool last = false; (n = poll_nodes(cli, c, asks, n)) && !last;) {
        meta_request_pause(POLL_MS);
        last = meta_request_now() >= end;
    }
    for (unsigned i = 0; i < n; i++)
        fprintf(cli->err, "coatcheck: %s: the change is stored, but the node "
                "at %s still enforces the old rights: restore its link to the "
                "other nodes, or stop it\n", c->what,
                (const char *)asks[i].user);
    free(asks);
    return n && !c->only_admits ? EXIT_UNKNOWN : 0;
}

/* ---- changing ---- */

/* Returns true if the users already reflect the unanswered change `sent`. */
static bool was_made(const struct users *u, struct slice sent)
{
    struct access_change change;
    struct buf after = {0};
    enum status st = access_change_decode(sent, &change);
    bool removes, made;

    if (st != STATUS_OK || change.epoch == u->access.epoch)
        return false;
    removes = change.kind == ACCESS_USER_REMOVE ||
              change.kind == ACCESS_ROLE_REMOVE;
    change.epoch = u->access.epoch;
    st = access_change_apply(buf_slice(&u->bytes), &change, change.epoch + 1,
                             &after, NULL);
    made = removes ? st == STATUS_NOT_FOUND : st == STATUS_OK && !after.size;
    buf_release(&after);
    return made;
}

/* Encodes the change into `value`. Fails early if the cluster would refuse
 * it. */
static int prepare(struct cli *cli, const struct users *u,
                   struct users_change *c, struct buf *value)
{
    struct buf body = {0};
    int code = c->plan(cli, u, c, &body);
    const struct access_change change = {c->kind, u->access.epoch,
                                         buf_slice(&body)};
    const char *why = "";
    enum status st = code ? STATUS_OK
                          : access_change_apply(buf_slice(&u->bytes), &change,
                                                change.epoch + 1, value, &why);

    if (st == STATUS_NOT_FOUND)
        code = cli_error(cli, EXIT_NOT_FOUND, "%s: %s", c->what, why);
    else if (st != STATUS_OK)
        code = cli_error(cli, EXIT_REFUSED, "%s: refused: %s", c->what, why);
    buf_clear(value);
    access_change_encode(&change, value);
    buf_release(&body);
    return code;
}

/* Makes one attempt. Returns an exit code, or 0 with the result in `a`. `lost`
 * holds the last change whose outcome is unknown, if any. */
static int try_once(struct cli *cli, struct users_change *c, unsigned turn,
                    struct buf *lost, struct meta_request_answer *a)
{
    struct buf value = {0};
    struct users u;
    int code = users_read(cli, c->what, &u);

    if (!code && c->names_keyspaces)
        code = current_map_need(cli, c->what, &u.survey);
    if (!code && lost->size && was_made(&u, buf_slice(lost))) {
        a->status = STATUS_OK;
        a->version = u.access.epoch;
    } else if (!code && !(code = prepare(cli, &u, c, &value))) {
        /* Once the first user exists, a retry would need its login. */
        const bool is_first = c->kind == ACCESS_USER_PUT && !u.access.n_users;

        meta_request_ask(&u.survey, turn, OP_ACCESS, buf_slice(&value),
                         is_first ? cli->timeout : try_ms(cli), a);
        if (status_retry(a->status) == RETRY_UNSAFE ||
            a->status == STATUS_TIMEOUT || a->status == STATUS_CONNECTION) {
            buf_clear(lost);
            buf_append(lost, value.data, value.size);
        }
    }
    c->epoch = a->version;
    if (!code && !a->status) {
        buf_clear(lost);
        code = wait_for_nodes(cli, &u.survey, c);
    }
    buf_release(&value);
    users_release(&u);
    return code;
}

int users_change(struct cli *cli, struct users_change *c)
{
    uint64_t end = meta_request_now() + cli->timeout;
    struct meta_request_answer a = {0};
    struct buf lost = {0};
    int code;

    for (unsigned turn = 0;; turn++) {
        code = try_once(cli, c, turn, &lost, &a);
        if (code || !meta_request_may_retry(&a) || meta_request_now() >= end)
            break;
        meta_request_pause(PAUSE_MS);
    }
    if (lost.size && (code > 0 || (!code && a.status)))
        code = cli_fail(cli, c->what, COAT_UNKNOWN, a.why);
    else if (!code && a.status)
        code = meta_request_fail(cli, c->what, &a);
    buf_release(&a.value);
    buf_release(&lost);
    return code;
}

int users_done(struct cli *cli, const struct users_change *c)
{
    if (cli->output == OUTPUT_JSON)
        json_print(json_pack("{ssso}", "status", "OK", "epoch",
                             json_u64(c->epoch)), cli->out);
    else if (cli->output == OUTPUT_TABLE)
        fprintf(cli->out, "ok\n");
    return EXIT_DONE;
}

/* ---- tickets ---- */

static int plan_ticket(struct cli *cli UNUSED, const struct users *u,
                       struct users_change *c, struct buf *body)
{
    const struct join_ticket *t = c->user;
    uint8_t digest[ACCESS_DIGEST_BYTES];
    const struct access_secret s = {
        .kind = SECRET_TOKEN, .expires = users_clock(&u->survey) + TICKET_MS,
        .label = slice_str("join"), .hash = slice_of(digest, sizeof digest)};

    secret_digest(slice_of(t->bytes, sizeof t->bytes), digest);
    access_secret_encode(&s, body);
    return 0;
}

int users_ticket(struct cli *cli, const char *what, const struct survey *s,
                 struct join_ticket *out)
{
    struct users_change c = {.what = what, .plan = plan_ticket,
                             .kind = ACCESS_TICKET, .user = out,
                             .only_admits = true};

    *out = (struct join_ticket){.given = s->map->access_epoch != 0};
    if (!out->given)
        return 0;
    secret_random(out->bytes, sizeof out->bytes);
    return users_change(cli, &c);
}
