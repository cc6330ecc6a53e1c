/* metrics.c - one function per metric, followed by the table of metrics.
 *
 * Every series of a counter is exported from the start, with the value 0.
 * Otherwise rate() would miss its first increment. */
#include "node/front/http/metrics.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/doors.h"
#include "node/front/http/exposition.h"
#include "node/front/http/metrics/history.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/store/rocks/pressure.h"

struct frontend_row {
    const char *name;
    struct conn_traffic traffic;
    uint64_t turned_away;
};

/* The input of the functions that write metrics. */
struct scrape {
    const struct vitals *v;
    const struct health *health;
    const struct process_figures *process;
    struct frontend_row
        frontends[FRONTENDS_MAX + 1]; /* frontends, then the peer port */
    unsigned n_doors;
    struct keyspace_vitals *keyspaces; /* largest first; "other" is the last */
    unsigned n_keyspaces;
};

/* Writes the series of one metric. */
typedef void source(struct exposition *x, const struct scrape *s);

#define SOURCE(name)                                                           \
    static void name(struct exposition *x, const struct scrape *s)
/* Defines the source of a metric that has a single series without labels. */
#define NUMBER(name, value)                                                    \
    SOURCE(name) { expose(x, NULL, s->value); }
#define HISTOGRAM(name, value)                                                 \
    SOURCE(name) { expose_durations(x, NULL, &s->value); }

enum { ID_SIZE = 12 };

static const char *id_text(uint32_t id, char *text)
{
    snprintf(text, ID_SIZE, "%" PRIu32, id);
    return text;
}

/* ---- the node ---- */

SOURCE(build_info)
{
    (void)s;
    expose(x, LABELS("version", COAT_VERSION), 1);
}

SOURCE(node_state)
{
    static const char *const names[CONDITIONS] = {
        [CONDITION_UNINITIALIZED] = "blank",
        [CONDITION_INITIALISING] = "initialising",
        [CONDITION_SERVING] = "serving",
        [CONDITION_STOPPING] = "stopping",
        [CONDITION_REFUSED] = "refused",
        [CONDITION_WITHOUT_MAP] = "without_map",
    };

    for (unsigned i = 0; i < CONDITIONS; i++)
        expose(x, LABELS("state", names[i]), s->v->condition == i);
}

SOURCE(uptime)
{
    expose_us(x, NULL, s->v->uptime_ms * 1000);
}

NUMBER(map_epoch, v->map_epoch)
NUMBER(users_epoch, v->access_epoch)

SOURCE(last_backup)
{
    if (s->v->map_level) /* the node has a map */
        expose(x, NULL, s->v->last_backup_ms / 1000);
}

SOURCE(alarms)
{
    for (unsigned i = 0; i < ALARMS; i++)
        expose(x, LABELS("alarm", alarm_kinds[i].name),
               s->health->alarms[i][0] != 0);
}

SOURCE(not_leading)
{
    for (unsigned i = NOT_LEADING_NONE + 1; i < NOT_LEADING_REASONS; i++)
        expose(x, LABELS("reason", health_not_leading_name(i)),
               s->health->not_leading == i);
}

/* ---- connections ---- */

#define BY_FRONTEND(source_name, value)                                        \
    SOURCE(source_name)                                                        \
    {                                                                          \
        for (const struct frontend_row *d = s->frontends;                      \
             d < s->frontends + s->n_doors; d++)                               \
            expose(x, LABELS("door", d->name), value);                         \
    }

BY_FRONTEND(connections, d->traffic.opened - d->traffic.closed)
BY_FRONTEND(connections_opened, d->traffic.opened)
BY_FRONTEND(received, d->traffic.received)
BY_FRONTEND(sent, d->traffic.sent)

SOURCE(connections_refused)
{
    for (const struct frontend_row *d = s->frontends;
         d < s->frontends + s->n_doors; d++) {
        expose(x, LABELS("door", d->name, "reason", "full"), d->turned_away);
        expose(x, LABELS("door", d->name, "reason", "protocol"),
               d->traffic.malformed);
    }
}

/* ---- TLS and logins ---- */

SOURCE(handshakes)
{
    for (unsigned i = 0; i < TLS_RESULTS; i++)
        expose(x, LABELS("result", tls_result_name((enum tls_result)i)),
               s->v->security.handshakes[i]);
}

SOURCE(certificate_expiry)
{
    const struct certificates_state *t = &s->v->security;

    if (!t->tls)
        return;
    expose(x, LABELS("use", "node"), (uint64_t)t->expiry.own);
    expose(x, LABELS("use", "authority"), (uint64_t)t->expiry.authority);
    if (t->http_expiry)
        expose(x, LABELS("use", "http"), (uint64_t)t->http_expiry);
}

SOURCE(credential_expiry)
{
    static const char *const kinds[CREDENTIAL_KINDS] = {
        [CREDENTIAL_TOKEN] = "token", [CREDENTIAL_CERTIFICATE] = "certificate"};
    const uint64_t *next_ms = s->v->credentials.next_ms;

    for (unsigned i = 0; i < CREDENTIAL_KINDS; i++)
        if (next_ms[i])
            expose(x, LABELS("kind", kinds[i]), next_ms[i] / 1000);
}

SOURCE(logins)
{
    static const char *const names[METER_LOGINS] = {
        [METER_LET_IN] = "ok", [METER_WRONG] = "wrong", [METER_BUSY] = "busy"};

    for (unsigned i = 0; i < METER_LOGINS; i++)
        expose(x, LABELS("result", names[i]), s->v->meter.logins[i]);
}

SOURCE(limit_delay)
{
    expose_us(x, NULL, s->v->meter.limit_delay_us);
}

NUMBER(log_dropped, v->log_drops.lines)
NUMBER(audit_dropped, v->log_drops.audit_lines)
NUMBER(denied, v->meter.denied)
NUMBER(limit_delayed, v->meter.limit_delayed)
NUMBER(limit_refused, v->meter.limit_refused)
NUMBER(notifications_missing, v->meter.notifications_missing)

/* ---- requests ---- */

static const enum frontend_number data_frontends[] = {FRONTEND_NATIVE,
                                                      FRONTEND_REDIS};

SOURCE(requests)
{
    for (unsigned op = 1; op < OP_NEXT; op++) {
        const char *name = operation_kind((enum op)op)->name;
        char small[32] = "";
        if (!operation_is((enum op)op, KIND_CLIENT | KIND_READ) ||
            operation_is((enum op)op, KIND_UNORDERED))
            continue; /* internal operations are not exported */
        for (unsigned i = 0; name[i] && i < sizeof small - 1; i++)
            small[i] = (char)tolower((unsigned char)name[i]);
        for (unsigned i = 0; i < ARRAY_LEN(data_frontends); i++) {
            enum frontend_number d = data_frontends[i];
            expose(x, LABELS("door", s->v->frontends[d].name, "op", small),
                   s->v->meter.frontends[d].requests[op]);
        }
    }
}

SOURCE(request_errors)
{
    for (unsigned i = 0; i < METER_STATUSES; i++)
        if (status_known(i) && meter_is_error((enum status)i))
            expose(x, LABELS("status", status_name((enum status)i)),
                   s->v->meter.errors[i]);
}

SOURCE(script_runs)
{
    expose(x, LABELS("place", "loop"), s->v->meter.scripts_on_loop);
    expose(x, LABELS("place", "thread"), s->v->meter.scripts_on_threads);
}

NUMBER(script_fallbacks, v->meter.script_fallbacks)
NUMBER(in_flight, v->meter.in_flight)

SOURCE(forwarded)
{
    for (unsigned i = 0; i < ARRAY_LEN(data_frontends); i++)
        expose(x, LABELS("door", s->v->frontends[data_frontends[i]].name),
               s->v->meter.frontends[data_frontends[i]].forwarded);
}

SOURCE(slow_requests)
{
    for (unsigned i = 0; i < ARRAY_LEN(data_frontends); i++)
        expose(x, LABELS("door", s->v->frontends[data_frontends[i]].name),
               s->v->meter.frontends[data_frontends[i]].slow);
}

static const char *const kinds[] = {
    [METER_READ] = "read", [METER_WRITE] = "write", [METER_SCAN] = "scan",
    [METER_OTHER] = "other"};

SOURCE(request_duration)
{
    for (unsigned i = 0; i < METER_KINDS; i++)
        expose_durations(x, LABELS("kind", kinds[i]), &s->v->meter.requests[i]);
}

SOURCE(client_duration)
{
    for (unsigned i = 0; i < METER_KINDS; i++)
        expose_durations(x, LABELS("kind", kinds[i]), &s->v->meter.clients[i]);
}

SOURCE(client_requests)
{
    static const char *const names[METER_OUTCOMES] = {
        [METER_OK] = "ok", [METER_REJECTED] = "rejected",
        [METER_FAILED] = "failed"};

    for (unsigned d = 0; d < FRONTENDS_MAX; d++)
        for (unsigned k = 0; s->v->frontends[d].name && k <= METER_OTHER; k++)
            for (unsigned i = 0; i < METER_OUTCOMES; i++)
                expose(x, LABELS("door", s->v->frontends[d].name,
                                 "kind", kinds[k], "outcome", names[i]),
                       s->v->meter.frontends[d].outcomes[k][i]);
}

HISTOGRAM(commit_duration, v->shards.counts.commit)
HISTOGRAM(read_round_duration, v->shards.counts.read_round)
HISTOGRAM(apply_duration, v->meter.apply)
HISTOGRAM(sync_duration, v->meter.sync)

SOURCE(longest_turn)
{
    expose_us(x, NULL, s->v->longest_turn_us);
}

/* ---- transactions across groups ---- */

NUMBER(transactions, v->shards.counts.transactions)
NUMBER(rounds, v->shards.counts.rounds)
NUMBER(locked_slots, v->shards.locked_slots)

SOURCE(coordinator_busy)
{
    expose_us(x, NULL, s->v->shards.coordinator.busy_percent * UINT64_C(10000));
}

SOURCE(oldest_lock)
{
    expose_us(x, NULL, s->v->shards.oldest_lock.age_ms * 1000);
}

/* ---- groups and other nodes ---- */

NUMBER(throttled_groups, v->shards.throttled_groups)

SOURCE(store_pressure)
{
    expose_us(x, NULL,
              s->v->shards.store_pressure * UINT64_C(1000000) / PRESSURE_MAX);
}

SOURCE(roles)
{
    static const char *const names[VITAL_ROLES] = {
        [VITAL_LEADER] = "leader",
        [VITAL_FOLLOWER] = "follower",
        [VITAL_CANDIDATE] = "candidate",
        [VITAL_LEARNER] = "learner",
        [VITAL_INSTALLING] = "installing",
        [VITAL_QUARANTINED] = "quarantined",
        [VITAL_LOST] = "lost",
    };

    for (unsigned i = 0; i < VITAL_ROLES; i++)
        expose(x, LABELS("role", names[i]), s->v->shards.roles[i]);
}

NUMBER(leaderless, v->shards.leaderless.n)
NUMBER(lag_max, v->shards.lag_max)
NUMBER(evicted, v->shards.counts.evicted)
NUMBER(leader_changes, v->shards.counts.leader_changes)

SOURCE(peer_up)
{
    char id[ID_SIZE];

    for (unsigned i = 0; i < s->v->n_peers; i++)
        expose(x, LABELS("node", id_text(s->v->peers[i].node, id)),
               s->v->peers[i].up);
}

SOURCE(peer_tunnels)
{
    char id[ID_SIZE];

    for (unsigned i = 0; i < s->v->n_peers; i++)
        expose(x, LABELS("node", id_text(s->v->peers[i].node, id)),
               s->v->tunnels[i].count);
}

SOURCE(peer_round_trip)
{
    char id[ID_SIZE];

    for (unsigned i = 0; i < s->v->n_peers; i++)
        if (s->v->round_trip_us[i])
            expose_us(x, LABELS("node", id_text(s->v->peers[i].node, id)),
                      s->v->round_trip_us[i]);
}

#define BY_GROUP(name, field)                                                  \
    SOURCE(name)                                                               \
    {                                                                          \
        char id[ID_SIZE];                                                      \
        for (unsigned i = 0; i < s->v->n_groups; i++)                          \
            expose(x, LABELS("group", id_text(s->v->groups[i].group, id)),     \
                   s->v->groups[i].field);                                     \
    }

BY_GROUP(per_group_leader, leader)
BY_GROUP(per_group_term, term)
BY_GROUP(per_group_applied, applied)
BY_GROUP(per_group_lag, lag)
BY_GROUP(per_group_bytes, store_bytes)
BY_GROUP(per_group_keys, keys)

/* ---- disk and memory ---- */

NUMBER(log_bytes, v->log_bytes)
NUMBER(log_retained, v->shards.retained_bytes)
NUMBER(store_bytes, v->store_bytes)
NUMBER(keys_estimate, v->keys)
NUMBER(disk_reserve, v->disk_reserve)

SOURCE(disk_free)
{
    if (s->v->disk_free)
        expose(x, NULL, s->v->disk_free);
}

SOURCE(memory_limit)
{
    (void)s;
    expose(x, NULL, memory_limit_plan()->limit);
}

SOURCE(memory)
{
    const struct node_memory *m = &s->v->memory;

    expose(x, LABELS("kind", "unflushed"), m->unflushed);
    expose(x, LABELS("kind", "block_cache"), m->block_cache);
    expose(x, LABELS("kind", "row_caches"), m->row_caches);
    expose(x, LABELS("kind", "entry_cache"), m->entry_cache);
    expose(x, LABELS("kind", "watches"), m->watches);
    expose(x, LABELS("kind", "sessions"), m->sessions);
}

/* ---- keyspaces ---- */

SOURCE(keyspace_keys)
{
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        expose(x, LABELS("keyspace", s->keyspaces[i].name),
               s->keyspaces[i].keys);
}

SOURCE(keyspace_bytes)
{
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        expose(x, LABELS("keyspace", s->keyspaces[i].name),
               s->keyspaces[i].bytes);
}

SOURCE(keyspace_limit)
{
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (s->keyspaces[i].bytes_max)
            expose(x, LABELS("keyspace", s->keyspaces[i].name),
                   s->keyspaces[i].bytes_max);
}

/* ---- reads ---- */

SOURCE(reads)
{
    static const char *const names[CONFIRMED_BY_KINDS] = {
        [CONFIRMED_BY_READ_ROUND] = "round",
        [CONFIRMED_BY_FORWARD] = "forward",
        [CONFIRMED_BY_LEASE] = "lease",
    };

    for (unsigned i = 0; i < CONFIRMED_BY_KINDS; i++)
        expose(x, LABELS("confirmed_by", names[i]),
               s->v->shards.counts.reads[i]);
}

static const char *const wait_causes[WAIT_CAUSES] = {
    [WAIT_FOR_TURN] = "turn", [WAIT_FOR_LOG] = "log",
    [WAIT_FOR_SCRIPTS] = "scripts"};

SOURCE(waiting)
{
    for (unsigned i = 0; i < WAIT_CAUSES; i++)
        expose(x, LABELS("cause", wait_causes[i]),
               s->v->shards.waits[i].waiting);
}

SOURCE(waits)
{
    for (unsigned i = 0; i < WAIT_CAUSES; i++)
        expose(x, LABELS("cause", wait_causes[i]),
               s->v->shards.waits[i].requests);
}

SOURCE(waited)
{
    for (unsigned i = 0; i < WAIT_CAUSES; i++)
        expose_us(x, LABELS("cause", wait_causes[i]),
                  s->v->shards.waits[i].waited_ms * 1000);
}

SOURCE(longest_wait)
{
    for (unsigned i = 0; i < WAIT_CAUSES; i++)
        expose_us(x, LABELS("cause", wait_causes[i]),
                  s->v->shards.waits[i].longest_ms * 1000);
}

SOURCE(flushes)
{
    static const char *const names[FLUSH_CAUSES] = {"size", "memory", "log",
                                                    "snapshot", "deletes"};

    for (unsigned i = 0; i < FLUSH_CAUSES; i++)
        expose(x, LABELS("cause", names[i]), s->v->shards.counts.flushes[i]);
}

/* ---- the process ---- */

SOURCE(cpu)
{
    expose_us(x, NULL, s->process->cpu_us);
}

SOURCE(started)
{
    expose_us(x, NULL, s->process->started_us);
}

NUMBER(resident_memory, process->resident_bytes)
NUMBER(virtual_memory, process->virtual_bytes)
NUMBER(open_files, process->open_files)
NUMBER(files_max, process->files_max)

/* ---- the list ---- */

struct metric {
    const char *name, *type;
    source *write;
    const char *help;
};

static const struct metric metrics[] = {
    {"coatcheck_build_info", "gauge", build_info,
     "Always 1; the label holds the version."},
    {"coatcheck_node_state", "gauge", node_state,
     "1 for the node's current state: blank, initialising, serving, stopping, "
     "refused or without_map."},
    {"coatcheck_uptime_seconds", "gauge", uptime,
     "Time since the node started."},
    {"coatcheck_map_epoch", "gauge", map_epoch,
     "Epoch of the node's cluster map."},
    {"coatcheck_access_epoch", "gauge", users_epoch,
     "Epoch of the users and roles that the node uses."},
    {"coatcheck_last_backup_timestamp_seconds", "gauge", last_backup,
     "Start time of the cluster's last completed backup; 0 if there is none."},
    {"coatcheck_alarm", "gauge", alarms, "1 while the alarm is active."},
    {"coatcheck_not_leading", "gauge", not_leading,
     "1 for the reason why the node leads no group."},

    {"coatcheck_connections", "gauge", connections, "Open connections."},
    {"coatcheck_connections_total", "counter", connections_opened,
     "Connections that were opened."},
    {"coatcheck_connections_refused_total", "counter", connections_refused,
     "Connections that the node rejected at its limit (full) or for malformed "
     "input (protocol)."},
    {"coatcheck_received_bytes_total", "counter", received, "Bytes received."},
    {"coatcheck_sent_bytes_total", "counter", sent, "Bytes sent."},

    {"coatcheck_tls_handshakes_total", "counter", handshakes,
     "TLS handshakes, incoming and outgoing."},
    {"coatcheck_certificate_expiry_timestamp_seconds", "gauge",
     certificate_expiry,
     "Expiry of a certificate in use (node, authority or http), in Unix time."},
    {"coatcheck_credential_expiry_timestamp_seconds", "gauge",
     credential_expiry,
     "Next expiry of a user's token or certificate, in Unix time."},
    {"coatcheck_logins_total", "counter", logins,
     "Completed login attempts: ok, wrong or busy."},
    {"coatcheck_denied_total", "counter", denied,
     "Requests denied for lack of a login or a right, also in scripts."},
    {"coatcheck_limit_delayed_total", "counter", limit_delayed,
     "Requests that waited because of their user's limits."},
    {"coatcheck_limit_delay_seconds_total", "counter", limit_delay,
     "Time that requests waited because of their user's limits."},
    {"coatcheck_limit_refused_total", "counter", limit_refused,
     "Requests refused because of their user's limits. Each retry counts."},
    {"coatcheck_log_lines_dropped_total", "counter", log_dropped,
     "Log lines dropped because the log's reader was too slow."},
    {"coatcheck_audit_lines_dropped_total", "counter", audit_dropped,
     "Audit lines among the dropped log lines."},
    {"coatcheck_notifications_missing_total", "counter", notifications_missing,
     "Gaps in the keyspace notifications of this node's subscribers."},

    {"coatcheck_client_requests_total", "counter", client_requests,
     "Client requests, each counted once with its final outcome."},
    {"coatcheck_client_request_duration_seconds", "histogram", client_duration,
     "Latency of client requests, including retries and failures."},
    {"coatcheck_requests_total", "counter", requests,
     "Operations that clients have sent to this node."},
    {"coatcheck_request_errors_total", "counter", request_errors,
     "Failed operations. NOT_FOUND and NOT_MET are not failures."},
    {"coatcheck_requests_in_flight", "gauge", in_flight,
     "Operations in progress, except watches and blocked Redis clients."},
    {"coatcheck_forwarded_total", "counter", forwarded,
     "Operations that this node forwarded and another node answered."},
    {"coatcheck_script_runs_total", "counter", script_runs,
     "Completed script runs, by where they ran: loop or thread."},
    {"coatcheck_script_fallbacks_total", "counter", script_fallbacks,
     "Batches of scripts that an event loop aborted and gave to a thread."},
    {"coatcheck_slow_requests_total", "counter", slow_requests,
     "Requests that took at least as long as the slow log's threshold."},
    {"coatcheck_request_duration_seconds", "histogram", request_duration,
     "Time from reading an operation to its reply."},
    {"coatcheck_commit_duration_seconds", "histogram", commit_duration,
     "Time from proposing a log entry until a majority has it."},
    {"coatcheck_reads_total", "counter", reads,
     "Linearizable reads at this node's leaders, by kind of confirmation."},
    {"coatcheck_read_round_duration_seconds", "histogram", read_round_duration,
     "Time until a majority confirms the leader, per batch of reads."},
    {"coatcheck_apply_duration_seconds", "histogram", apply_duration,
     "Time to write a batch of committed entries into a store."},
    {"coatcheck_store_flushes_total", "counter", flushes,
     "Flushes that this node's replicas have requested, by cause."},
    {"coatcheck_store_pressure_ratio", "gauge", store_pressure,
     "How far flushes or compactions are behind, from 0 to 1."},
    {"coatcheck_throttled_groups", "gauge", throttled_groups,
     "Groups that this node leads and whose write rate is limited."},
    {"coatcheck_log_sync_duration_seconds", "histogram", sync_duration,
     "Time to write to the log, including fdatasync."},
    {"coatcheck_loop_iteration_max_seconds", "gauge", longest_turn,
     "Longest iteration of an event loop in the last one to two minutes. All "
     "of the loop's requests wait for it."},
    {"coatcheck_requests_waiting", "gauge", waiting,
     "Reads that wait for their turn (turn), expensive writes that wait for "
     "room in the log (log), and scripts that wait or run (scripts)."},
    {"coatcheck_request_waits_total", "counter", waits,
     "Requests that have been in these queues."},
    {"coatcheck_request_wait_seconds_total", "counter", waited,
     "Time that requests have spent in these queues."},
    {"coatcheck_request_wait_max_seconds", "gauge", longest_wait,
     "How long the oldest request in each of these queues has waited."},

    {"coatcheck_coordinated_transactions_total", "counter", transactions,
     "Transactions that coordinators on this node have decided."},
    {"coatcheck_coordinated_rounds_total", "counter", rounds,
     "Rounds in which those transactions were decided."},
    {"coatcheck_coordinator_busy_ratio", "gauge", coordinator_busy,
     "Share of 10 s in which this node's busiest coordinator had a backlog."},
    {"coatcheck_locked_slots", "gauge", locked_slots,
     "Slots that transactions have locked in the groups that this node leads."},
    {"coatcheck_oldest_slot_lock_seconds", "gauge", oldest_lock,
     "Age of the oldest of those locks; 0 if there is none."},

    {"coatcheck_groups", "gauge", roles,
     "Replicas on this node, including the meta group's: leader, follower, "
     "candidate, learner, installing, quarantined or lost."},
    {"coatcheck_groups_without_leader", "gauge", leaderless,
     "Replicas on this node without a known leader."},
    {"coatcheck_replica_lag_entries_max", "gauge", lag_max,
     "Largest lag, in entries, of a replica on this node or a voter that it "
     "leads."},
    {"coatcheck_leader_changes_total", "counter", leader_changes,
     "Leader changes seen by the replicas on this node."},
    {"coatcheck_peer_up", "gauge", peer_up,
     "1 if the peer is connected and has sent a message within 5 s."},
    {"coatcheck_peer_tunnels", "gauge", peer_tunnels,
     "Connections to the peer that other nodes relay, from 0 to 2."},
    {"coatcheck_peer_round_trip_seconds", "gauge", peer_round_trip,
     "Round-trip time to the peer, as measured by TCP."},

    {"coatcheck_log_bytes", "gauge", log_bytes, "Size of the write-ahead log."},
    {"coatcheck_log_retained_bytes", "gauge", log_retained,
     "Size of the log entries kept for replicas that are absent or behind."},
    {"coatcheck_store_bytes", "gauge", store_bytes,
     "Size of all replicas' data on this node."},
    {"coatcheck_keys_estimate", "gauge", keys_estimate,
     "Estimated number of keys in all replicas on this node."},
    {"coatcheck_disk_free_bytes", "gauge", disk_free,
     "Space that the node may still use on its disk or within its quota."},
    {"coatcheck_disk_reserve_bytes", "gauge", disk_reserve,
     "Writes that add data are rejected when less than this is free."},
    {"coatcheck_memory_bytes", "gauge", memory, "Memory in use, by component."},
    {"coatcheck_memory_limit_bytes", "gauge", memory_limit,
     "Memory limit of the cgroup, or else the machine's memory."},
    {"coatcheck_keyspace_keys", "gauge", keyspace_keys,
     "Keys of a keyspace with limits in the groups that this node leads."},
    {"coatcheck_keyspace_bytes", "gauge", keyspace_bytes,
     "Bytes of a keyspace with limits in the groups that this node leads."},
    {"coatcheck_keyspace_limit_bytes", "gauge", keyspace_limit,
     "Limit of the keyspace for the whole cluster."},
    {"coatcheck_evicted_keys_total", "counter", evicted,
     "Keys that groups have evicted while this node led them."},

    {"process_cpu_seconds_total", "counter", cpu, "User and system CPU time."},
    {"process_resident_memory_bytes", "gauge", resident_memory,
     "Resident memory."},
    {"process_virtual_memory_bytes", "gauge", virtual_memory,
     "Virtual memory."},
    {"process_open_fds", "gauge", open_files, "Open file descriptors."},
    {"process_max_fds", "gauge", files_max, "Limit on open file descriptors."},
    {"process_start_time_seconds", "gauge", started,
     "Start of the process, in Unix time."},
};

static const struct metric group_metrics[] = {
    {"coatcheck_group_leader", "gauge", per_group_leader,
     "The node that leads the group; 0 if none is known."},
    {"coatcheck_group_term", "gauge", per_group_term, "The group's Raft term."},
    {"coatcheck_group_applied_index", "gauge", per_group_applied,
     "The last entry that the replica has applied."},
    {"coatcheck_group_lag_entries", "gauge", per_group_lag,
     "Lag, in entries, of the replica or of a voter that it leads."},
    {"coatcheck_group_store_bytes", "gauge", per_group_bytes,
     "Size of the replica's data."},
    {"coatcheck_group_keys_estimate", "gauge", per_group_keys,
     "Estimated number of keys in the replica."},
};

/* ---- a scrape ---- */

static void list_frontends(struct scrape *s)
{
    const struct vitals *v = s->v;

    for (unsigned i = 0; i < FRONTENDS_MAX; i++)
        if (v->frontends[i].name)
            s->frontends[s->n_doors++] = (struct frontend_row){
                v->frontends[i].name, v->meter.frontends[i].traffic,
                v->frontends[i].usage.turned_away};
    s->frontends[s->n_doors++] =
        (struct frontend_row){"peer", v->peer_traffic, v->peers_turned_away};
}

static int larger_first(const void *x, const void *y)
{
    const struct keyspace_vitals *a = x, *b = y;

    if (a->bytes != b->bytes)
        return a->bytes > b->bytes ? -1 : 1;
    return a->id < b->id ? -1 : a->id > b->id;
}

/* Lists the largest keyspaces, and sums the rest as "other". A keyspace that is
 * really named "other" joins that sum, because labels must be unique. */
static void list_keyspaces(struct scrape *s)
{
    struct keyspace_vitals other = {.name = "other"};
    unsigned n = s->v->n_keyspaces;

    if (!n)
        return;
    s->keyspaces = xmalloc(n * sizeof *s->keyspaces);
    memcpy(s->keyspaces, s->v->keyspaces, n * sizeof *s->keyspaces);
    qsort(s->keyspaces, n, sizeof *s->keyspaces, larger_first);
    for (unsigned i = 0; i < n; i++) {
        const struct keyspace_vitals k = s->keyspaces[i];
        if (s->n_keyspaces < METRICS_KEYSPACES_MAX &&
            strcmp(k.name, other.name) != 0) {
            s->keyspaces[s->n_keyspaces++] = k;
            continue;
        }
        other.keys += k.keys;
        other.bytes += k.bytes;
    }
    if (s->n_keyspaces < n)
        s->keyspaces[s->n_keyspaces++] = other;
}

static void write_all(const struct metric *list, size_t n,
                      const struct scrape *s, struct buf *out)
{
    struct exposition x = {.out = out};

    for (const struct metric *m = list; m < list + n; m++) {
        expose_begin(&x, m->name, m->type, m->help);
        m->write(&x, s);
    }
}

void metrics_write(const struct vitals *v, const struct health *h,
                   const struct process_figures *p, bool groups,
                   struct buf *out)
{
    struct scrape s = {.v = v, .health = h, .process = p};

    list_frontends(&s);
    list_keyspaces(&s);
    write_all(metrics, ARRAY_LEN(metrics), &s, out);
    history_metrics_write(&v->shards.history, out);
    if (groups)
        write_all(group_metrics, ARRAY_LEN(group_metrics), &s, out);
    free(s.keyspaces);
}
