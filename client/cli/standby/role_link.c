/* role_link.c - see role_link.h. */
#include "client/cli/standby/role_link.h"

#include <stdlib.h>

#include "client/cli/admin/survey.h"
#include "client/cli/archive/agent/calls.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/codec/codec.h"

enum { SURVEY_MS = 2000 };

/* Applications list the nodes of both clusters. With such a list, a command
 * would act on whichever cluster answers first. */
static bool names_several_clusters(const struct cli *cli)
{
    const struct tls_files files = {cli->tls_cert, cli->tls_key, cli->tls_ca};
    struct cli quiet = *cli;
    char error[COAT_ERROR_MAX], *ignored = NULL;
    struct survey s;
    size_t size;
    bool several;

    quiet.origin.endpoints = NULL;
    quiet.any_level = true; /* the first request reports that */
    quiet.timeout = MIN_OF(cli->timeout, (unsigned)SURVEY_MS);
    quiet.secure = cli->tls ? tls_context_client(&files, error) : NULL;
    if (cli->tls && !quiet.secure)
        return false;
    quiet.err = open_memstream(&ignored, &size);
    if (!quiet.err)
        abort();
    several = survey_map(&quiet, &s) == EXIT_REFUSED && s.map;
    survey_release(&s);
    tls_context_unref(quiet.secure);
    fclose(quiet.err);
    free(ignored);
    return several;
}

int role_link_open(struct role_link *l, struct cli *cli, const char *option)
{
    struct coat_options options = cli_options(cli);

    options.fail_fast = 1; /* until the cluster has answered */
    *l = (struct role_link){.timeout_ms = cli->timeout};
    snprintf(l->name, sizeof l->name, "%.*s",
             (int)strcspn(cli->endpoints, ","), cli->endpoints);
    l->session = session_new(&options, l->why, sizeof l->why);
    if (!l->session)
        return cli_error(cli, EXIT_USAGE, "%s: %s", option, l->why);
    if (strchr(cli->endpoints, ',') && names_several_clusters(cli))
        return cli_error(cli, EXIT_REFUSED, "standby: %s names nodes of "
                         "different clusters; nothing was changed. List the "
                         "nodes of only one, and see its role with `coatcheck "
                         "standby status`", option);
    return 0;
}

void role_link_close(struct role_link *l)
{
    coat_disconnect(l->session);
    l->session = NULL;
}

/* Returns the reply's value, which is valid until the next request. */
static struct slice call(struct role_link *l,
                         const struct standby_request *request)
{
    struct operate_request message = {
        .operation = {.op = OP_ARCHIVE, .key = slice_str("-")}};
    struct buf value = {0}, payload = {0};
    const struct coat_reply *reply;
    uint64_t id;
    enum status rv;

    standby_request_encode(request, &value);
    message.operation.value = buf_slice(&value);
    operate_request_encode(&message, &payload);
    rv = flow_submit(coat_session_client(l->session), REQUEST_OPERATE, 0, 0,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                     l->timeout_ms, 0, coat_session_reply, l->session, &id);
    buf_release(&value);
    buf_release(&payload);
    l->result = (enum status)coat_session_wait(l->session, (enum coat_status)rv,
                                               &reply);
    agent_describe(reply, l->why, sizeof l->why);
    return slice_of(reply->value.data, reply->value.size);
}

const struct standby_status *role_link_read(struct role_link *l)
{
    struct standby_status status;
    struct slice value;

    if (!l->session)
        return NULL;
    value = call(l, &(struct standby_request){.kind = STANDBY_STATUS});
    if (l->result != STATUS_OK)
        return NULL;
    l->result = standby_status_decode(value, &status);
    if (l->result == STATUS_OK && l->status.level &&
        memcmp(status.cluster, l->status.cluster, ID_BYTES) != 0)
        l->result = STATUS_WRONG_CLUSTER;
    if (l->result != STATUS_OK) {
        snprintf(l->why, sizeof l->why, "%s", status_text(l->result));
        return NULL;
    }
    session_client(l->session)->settings.fail_fast = false;
    l->status = status;
    return &l->status;
}

void role_link_send(struct role_link *l, const struct standby_request *request)
{
    call(l, request);
}
