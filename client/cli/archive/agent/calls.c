/* calls.c - see calls.h. */
#include "client/cli/archive/agent/calls.h"

#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/auth/channel_rules.h"
#include "proto/codec/codec.h"

enum { ATTEMPT_MS = 5000 }; /* a page may take long on a busy disk */

int agent_calls_open(struct agent_calls *c, struct cli *cli,
                     unsigned timeout_ms)
{
    struct coat_options options = cli_options(cli);

    options.keyspace = NULL;
    options.fail_fast = 0;
    options.attempt_timeout = ATTEMPT_MS;
    *c = (struct agent_calls){.timeout_ms = timeout_ms};
    c->session = session_new(&options, c->why, sizeof c->why);
    return c->session ? 0 : cli_error(cli, EXIT_USAGE, "archive: %s", c->why);
}

void agent_calls_close(struct agent_calls *c)
{
    coat_disconnect(c->session);
    c->session = NULL;
}

const struct cluster_map *agent_calls_map(const struct agent_calls *c)
{
    return session_client(c->session)->routes.map;
}

static enum status submit(struct agent_calls *c, enum op op, uint32_t group,
                          struct slice value, unsigned timeout_ms,
                          coat_on_reply *on_reply, void *user, uint64_t *id)
{
    const struct operate_request message = {
        .operation = {.op = op, .key = slice_str("-"), .value = value}};
    struct buf payload = {0};
    enum status rv;

    operate_request_encode(&message, &payload);
    rv = flow_submit(coat_session_client(c->session), REQUEST_OPERATE, group, 0,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload), timeout_ms,
                     0, on_reply, user, id);
    buf_release(&payload);
    return rv;
}

enum status agent_submit(struct agent_calls *c,
                         const struct archive_request *request,
                         unsigned timeout_ms, coat_on_reply *on_reply,
                         void *user, uint64_t *id)
{
    struct buf value = {0};
    enum status rv;

    archive_request_encode(request, &value);
    rv = submit(c, OP_ARCHIVE, request->group, buf_slice(&value), timeout_ms,
                on_reply, user, id);
    buf_release(&value);
    return rv;
}

void agent_describe(const struct coat_reply *reply, char *text, size_t size)
{
    const char *detail = reply->detail ? reply->detail : "";

    snprintf(text, size, "%s%s%s", status_text((enum status)reply->status),
             *detail ? ": " : "", detail);
}

static enum status await(struct agent_calls *c, enum status submitted)
{
    const struct coat_reply *reply;
    const enum status rv = (enum status)coat_session_wait(
        c->session, (enum coat_status)submitted, &reply);

    c->value = slice_of(reply->value.data, reply->value.size);
    c->argument = (uint64_t)reply->number;
    agent_describe(reply, c->why, sizeof c->why);
    return rv;
}

enum status agent_call(struct agent_calls *c,
                       const struct archive_request *request)
{
    uint64_t id;

    return await(c, agent_submit(c, request, c->timeout_ms, coat_session_reply,
                                 c->session, &id));
}

static enum status unreadable(struct agent_calls *c)
{
    snprintf(c->why, sizeof c->why, "the cluster's reply is unreadable");
    return STATUS_BAD_MESSAGE;
}

enum status agent_call_status(struct agent_calls *c, struct archive_status *out)
{
    const struct archive_request request = {.kind = ARCHIVE_STATUS};
    enum status rv = agent_call(c, &request);

    if (rv == STATUS_OK && archive_status_decode(c->value, out) != STATUS_OK)
        return unreadable(c);
    return rv;
}

enum status agent_call_standby(struct agent_calls *c,
                               const struct standby_request *request)
{
    struct archive_request outer;
    struct buf value = {0};
    enum status rv;

    standby_request_encode(request, &value);
    rv = archive_request_decode(buf_slice(&value), &outer);
    if (rv == STATUS_OK)
        rv = agent_call(c, &outer);
    else
        snprintf(c->why, sizeof c->why, "the request is too large");
    buf_release(&value);
    return rv;
}

enum status agent_call_role(struct agent_calls *c, struct standby_status *out)
{
    const struct standby_request request = {.kind = STANDBY_STATUS};
    enum status rv = agent_call_standby(c, &request);

    if (rv == STATUS_OK && standby_status_decode(c->value, out) != STATUS_OK)
        return unreadable(c);
    return rv;
}

enum status agent_call_rights_kept(struct agent_calls *c, bool *out)
{
    struct access users;
    uint64_t id;
    const enum status rv =
        await(c, submit(c, OP_ACCESS_READ, 0, slice_str(""), c->timeout_ms,
                        coat_session_reply, c->session, &id));

    if (rv != STATUS_OK)
        return rv;
    if (access_decode(c->value, &users, NULL) != STATUS_OK)
        return unreadable(c);
    *out = false;
    for (unsigned i = 0; i < users.n_users; i++)
        *out |= channel_rules_only_restrict(&users.users[i]);
    access_release(&users);
    return STATUS_OK;
}

enum status agent_call_cut(struct agent_calls *c, uint64_t sequence,
                           struct archive_cut *out)
{
    const struct archive_request request = {
        .kind = ARCHIVE_CUTS, .sequence = sequence - 1, .bytes = 1};
    enum status rv = agent_call(c, &request);
    struct reader in = reader_of(c->value);

    if (rv != STATUS_OK)
        return rv;
    if (!c->value.size) {
        snprintf(c->why, sizeof c->why, "the cluster lacks an archived cut");
        return STATUS_COMPACTED;
    }
    return archive_cut_decode(&in, out) == STATUS_OK ? rv : unreadable(c);
}
