/* torn.c - see torn.h. */
#include "client/cli/standby/torn.h"

#include <errno.h>
#include <stdlib.h>

#include "client/agent/replay_split.h"
#include "client/cli/admin/meta_request.h"
#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/moment.h"
#include "client/cli/report.h"
#include "client/cli/words.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/backup/copy_item.h"
#include "proto/call/eval.h"
#include "proto/codec/codec.h"
#include "proto/standby/replay_torn.h"

enum { ATTEMPTS_MAX = 100, RETRY_MS = 50, KEY_PREFIX_BYTES = 5 };

struct repair {
    struct cli *cli;
    const struct standby_status *status;
    const volatile sig_atomic_t *stop;
    bool dry_run;
    bool resumed; /* an earlier command may have deleted keys */
    struct agent_calls calls;
    struct cluster_map *map;
    struct replay_split split;          /* only for its targets */
    const struct replay_target *target; /* the current one */
    struct replay_torn state;           /* its last reply, in `reply` */
    struct buf reply, at;
    struct buf counters;    /* the tree counters of all groups */
    json_t *groups, *keys;  /* NULL without -o json */
    size_t key_count;
};

/* ---- the report ---- */

static void print_introduction(const struct repair *r)
{
    const struct standby_state *s = &r->status->state;

    fprintf(r->cli->out, "the data has all writes up to %s, and only some up "
                         "to %s\n",
            moment_format(s->position.cut.time_ms).text,
            moment_format(s->file.cut.time_ms).text);
    fputs("between these times, transactions may be partial, and a renamed key "
          "may have both names or neither\n"
          "cached replies may be partial too: a retried write may run twice, "
          "or succeed although it is lost\n", r->cli->out);
    fputs(s->catalog_pending
              ? "keyspaces that the primary dropped in between may be gone; "
                "other keyspaces and users are as of the earlier time\n"
              : "keyspaces and users are as of the later time\n", r->cli->out);
}

/* Returns the current group's slots, such as "0-3,7". */
static json_t *slot_ranges(const struct repair *r)
{
    const uint32_t *owner = r->map->owner;
    struct buf text = {0};
    json_t *ranges;
    char range[32];

    for (int first = 0, last = 0; last < SLOT_COUNT; last++) {
        if (last + 1 < SLOT_COUNT && owner[last + 1] == owner[first])
            continue;
        snprintf(range, sizeof range, first < last ? "%s%d-%d" : "%s%d",
                 text.size ? "," : "", first, last);
        if (owner[first] == r->target->group)
            buf_append(&text, range, strlen(range));
        first = last + 1;
    }
    ranges = json_stringn((const char *)text.data, text.size);
    buf_release(&text);
    return ranges;
}

static const char *share_of(const struct standby_state *s,
                            struct replay_reach reach)
{
    if (reach.sequence > s->file.cut.sequence)
        return "all";
    return reach.within || reach.sequence > s->position.cut.sequence + 1
               ? "some"
               : "none";
}

static void report_group(const struct repair *r)
{
    const struct replay_reach reach = replay_torn_reach(&r->state);
    const char *share = share_of(&r->status->state, reach);
    const bool torn = reach.slot != REPLAY_NO_SLOT;
    unsigned slots = 0;

    if (r->groups) {
        json_array_append_new(
            r->groups,
            json_pack("{sI ss so so}", "group", (json_int_t)r->target->group,
                      "applied", share, "torn_slot",
                      torn ? json_integer(reach.slot) : json_null(), "slots",
                      slot_ranges(r)));
        return;
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        slots += r->map->owner[slot] == r->target->group;
    fprintf(r->cli->out, "group %u (%u slots) has %s of these writes",
            r->target->group, slots, share);
    if (torn)
        fprintf(r->cli->out, ": it stopped within slot %u, after its lower "
                             "slots", reach.slot);
    fputc('\n', r->cli->out);
}

static void report_key(struct repair *r, struct slice stored, FILE *out)
{
    const uint32_t id = get_be32(stored.data + 1);
    const struct map_keyspace *k = map_keyspace_find(r->map, id);
    const struct slice key = slice_of(stored.data + KEY_PREFIX_BYTES,
                                      stored.size - KEY_PREFIX_BYTES);
    char number[16];
    const char *keyspace = id == EVAL_STORE_KEYSPACE ? "(internal)" : number;

    snprintf(number, sizeof number, "(%u)", id);
    if (k)
        keyspace = k->name;
    r->key_count++;
    if (r->keys) {
        json_t *entry = json_object();

        json_set_bytes(entry, "keyspace", slice_str(keyspace));
        json_set_bytes(entry, "key", key);
        json_array_append_new(r->keys, entry);
        if (r->dry_run)
            return;
    }
    fprintf(out, "%s from keyspace ", r->dry_run ? "would delete" : "deleting");
    text_escape(slice_str(keyspace), out);
    fputs(": ", out);
    text_escape(key, out);
    fputc('\n', out);
}

static enum status report_keys(struct repair *r)
{
    FILE *out = r->keys ? r->cli->err : r->cli->out;
    struct reader in = reader_of(r->state.deletions);
    struct copy_item i;

    while (reader_left(&in) && copy_item_read(&in, &i) == STATUS_OK)
        report_key(r, i.key, out);
    if (!fflush(out) && !ferror(out))
        return STATUS_OK;
    snprintf(r->calls.why, sizeof r->calls.why,
             "cannot print the keys to delete: %s", strerror(errno));
    return STATUS_IO_ERROR;
}

static void end_report(const struct repair *r, json_t **report)
{
    const struct standby_state *s = &r->status->state;

    if (!r->keys) {
        fprintf(r->cli->out, "%s %zu key%s whose value may be torn%s\n",
                r->dry_run ? "would delete" : "deleted", r->key_count,
                r->key_count == 1 ? "" : "s",
                r->resumed ? ", besides any that an earlier attempt named"
                           : "");
        fflush(r->cli->out);
        return;
    }
    json_decref(*report);
    *report = json_pack("{so so sb sb sO sO}", "complete_until_ms",
                        json_u64(s->position.cut.time_ms), "partial_until_ms",
                        json_u64(s->file.cut.time_ms), "catalog_partial",
                        s->catalog_pending, "resumed", r->resumed, "groups",
                        r->groups, "deleted", r->keys);
}

/* ---- requests to the current group ---- */

static enum status read_state(struct repair *r)
{
    const struct archive_request request = {.kind = ARCHIVE_TORN,
                                            .group = r->target->group,
                                            .at = buf_slice(&r->at)};
    enum status rv = agent_call(&r->calls, &request);

    if (rv != STATUS_OK)
        return rv;
    buf_clear(&r->reply);
    buf_append(&r->reply, r->calls.value.data, r->calls.value.size);
    rv = replay_torn_decode(buf_slice(&r->reply), &r->state);
    if (rv != STATUS_OK)
        snprintf(r->calls.why, sizeof r->calls.why, "its reply is unreadable");
    return rv;
}

static enum status send_page(struct repair *r, struct slice items, bool closes)
{
    struct coat_session *session = r->calls.session;
    struct replay_span span =
        replay_torn_span(&r->state, r->status->role.epoch);
    struct operate_request message = {
        .operation = {.op = OP_RESTORE, .key = slice_str("-")}};
    struct buf value = {0}, payload = {0};
    const struct coat_reply *reply;
    uint64_t id;
    enum status rv;

    if (closes)
        span.open_slot = REPLAY_NO_SLOT;
    replay_request_encode(r->target->group, r->status->state.file.version,
                          &span, items, &value);
    message.operation.value = buf_slice(&value);
    operate_request_encode(&message, &payload);
    rv = flow_submit(coat_session_client(session), REQUEST_OPERATE,
                     r->target->group, r->target->slot,
                     CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                     r->calls.timeout_ms, 0, coat_session_reply, session, &id);
    buf_release(&value);
    buf_release(&payload);
    rv = (enum status)coat_session_wait(session, (enum coat_status)rv, &reply);
    agent_describe(reply, r->calls.why, sizeof r->calls.why);
    return rv;
}

/* ---- steps, which are repeated after NOT_MET ---- */

/* The groups are taken from the map, which must not predate the role. */
static enum status read_map(struct repair *r)
{
    struct standby_status status;
    enum status rv;

    agent_calls_close(&r->calls);
    if (agent_calls_open(&r->calls, r->cli, r->cli->timeout))
        return STATUS_INVALID;
    rv = agent_call_role(&r->calls, &status);
    if (rv != STATUS_OK)
        return rv;
    map_free(r->map);
    r->map = map_copy(agent_calls_map(&r->calls));
    if (r->map->role.epoch == r->status->role.epoch &&
        !memcmp(r->map->cluster, r->status->cluster, ID_BYTES))
        return STATUS_OK;
    snprintf(r->calls.why, sizeof r->calls.why, "the role has changed");
    return STATUS_NOT_MET;
}

static enum status stop_replay(struct repair *r)
{
    enum status rv = read_state(r);

    if (rv != STATUS_OK)
        return rv;
    if (replay_is_abandoned(r->state.position))
        r->resumed = true;
    else if (!r->dry_run)
        rv = send_page(r, slice_str(""), false);
    if (rv != STATUS_OK)
        return rv;
    buf_append(&r->counters, r->state.counter.data, r->state.counter.size);
    report_group(r);
    return STATUS_OK;
}

static enum status delete_batch(struct repair *r)
{
    enum status rv = read_state(r);

    if (rv == STATUS_OK)
        rv = report_keys(r);
    if (rv == STATUS_OK && r->state.deletions.size && !r->dry_run)
        rv = send_page(r, r->state.deletions, false);
    if (rv != STATUS_OK)
        return rv;
    buf_clear(&r->at);
    buf_append(&r->at, r->state.next.data, r->state.next.size);
    return STATUS_OK;
}

/* A file's counters come last. Without them, this group could issue the ID of a
 * tree that the file has brought to another. */
static enum status close_slot(struct repair *r)
{
    enum status rv = read_state(r);

    return rv == STATUS_OK ? send_page(r, buf_slice(&r->counters), true) : rv;
}

static enum status attempt(struct repair *r,
                           enum status (*step)(struct repair *))
{
    for (unsigned i = 1; !*r->stop; i++) {
        const enum status rv = step(r);

        if (rv != STATUS_NOT_MET || i == ATTEMPTS_MAX)
            return rv;
        meta_request_pause(RETRY_MS);
    }
    snprintf(r->calls.why, sizeof r->calls.why, "interrupted");
    return STATUS_UNAVAILABLE;
}

static enum status in_each_group(struct repair *r,
                                 enum status (*step)(struct repair *))
{
    enum status rv = STATUS_OK;

    for (unsigned i = 0; rv == STATUS_OK && i < r->split.n_targets; i++) {
        r->target = &r->split.targets[i];
        do
            rv = attempt(r, step);
        while (rv == STATUS_OK && r->at.size);
    }
    return rv;
}

static enum status run(struct repair *r)
{
    enum status rv = attempt(r, read_map);

    if (rv != STATUS_OK)
        return rv;
    replay_split_init(&r->split, r->map);
    if (r->cli->output == OUTPUT_JSON) {
        r->groups = json_array();
        r->keys = json_array();
    } else {
        print_introduction(r);
    }
    rv = in_each_group(r, stop_replay);
    if (rv == STATUS_OK)
        rv = in_each_group(r, delete_batch);
    return rv != STATUS_OK || r->dry_run ? rv : in_each_group(r, close_slot);
}

int torn_repair(struct cli *cli, struct role_link *link, bool dry_run,
                const volatile sig_atomic_t *stop, json_t **report)
{
    struct repair r = {.cli = cli, .status = &link->status, .stop = stop,
                       .dry_run = dry_run};
    int code = EXIT_DONE;

    if (run(&r) == STATUS_OK)
        end_report(&r, report);
    else
        code = cli_error(cli, dry_run ? EXIT_UNAVAILABLE : EXIT_UNKNOWN,
                         "standby promote: cannot %s group %u (%s); %s. Next: "
                         "see `coatcheck status`, then run this command again",
                         dry_run ? "examine" : "repair",
                         r.target ? r.target->group : 0, r.calls.why,
                         dry_run ? "nothing was changed"
                                 : "the keys named so far may be deleted");
    agent_calls_close(&r.calls);
    map_free(r.map);
    replay_split_release(&r.split);
    buf_release(&r.reply);
    buf_release(&r.at);
    buf_release(&r.counters);
    json_decref(r.groups);
    json_decref(r.keys);
    return code;
}
