/* alarm.h - the list of conditions that need an operator's attention.
 *
 * An alarm is a state, not an event: it is active while its cause lasts, and
 * clears by itself. A node sends the name, severity and advice in NodeStatus,
 * so an older command line can show a newer node's alarms. Names never change,
 * because scripts and alert rules use them.
 *
 * To add an alarm, see docs/internals/contributing.md, Add an alarm. Pure. */
#ifndef PROTO_ALARM_H
#define PROTO_ALARM_H

/* Severity "critical" means that requests fail or data has too few copies;
 * "warning" means that this may follow. Columns:
 *      constant, name, severity, meaning, advice */
#define ALARM_LIST(X)                                                          \
    X(NO_LEADER, no_leader, critical,                                          \
      "a replica on this node has no known leader",                            \
      "start stopped nodes, check the network, or see `coatcheck recover`")    \
    X(LAGGING, lagging, warning,                                               \
      "a replica is more than 256 entries behind, or is being rebuilt",        \
      "restart no other node; if it lasts, check the lagging node's disk")     \
    X(QUARANTINED, quarantined, critical,                                      \
      "a replica on this node is damaged, has failed or is refused",           \
      "check this disk; see `coatcheck plan`, then `coatcheck recover`")       \
    X(LOST, lost, critical,                                                    \
      "the data of a replica on this node is missing",                         \
      "keep all nodes up; see `coatcheck plan`, then `coatcheck recover`")     \
    X(NODE_DOWN, node_down, warning,                                           \
      "this node cannot reach another node of the cluster",                    \
      "start that node, check the network, or run `coatcheck node replace`")   \
    X(LINK_DOWN, link_down, warning,                                           \
      "this node reaches another node only through a third one",               \
      "repair the network between the two before you stop any node")           \
    X(DISK_LOW, disk_low, critical,                                            \
      "the disk is nearly full, and writes that add data are refused",         \
      "free some space, delete keys, or raise disk-quota-mib")                 \
    X(LOG_DAMAGED, log_damaged, warning,                                       \
      "a segment of this node's log cannot be read",                           \
      "check the disk; do not restart this node until the alarm clears")       \
    X(CLOCK_JUMP, clock_jump, warning,                                         \
      "the wall clock has jumped forward by more than 10 s",                   \
      "check NTP: a clock that is ahead makes keys and locks expire early")    \
    X(SYNC_SLOW, sync_slow, warning,                                           \
      "syncs of the log take longer than 100 ms",                              \
      "check what else uses the disk, or give the node a faster one")          \
    X(CERTIFICATE_EXPIRING, certificate_expiring, warning,                     \
      "this node's certificate, or its authority's, expires within 21 days",   \
      "run `coatcheck cert renew`, and copy the result over the old file")     \
    X(CERTIFICATE_BAD, certificate_bad, warning,                               \
      "the TLS files are unusable; the previous ones are still in use",        \
      "fix the TLS files before restarting this node, or it will not start")   \
    X(INSECURE, insecure, warning,                                             \
      "other machines are served without TLS, or as if they were trusted",     \
      "switch to TLS and remove `insecure`: see docs/how-to/tls.md")           \
    X(MIXED_VERSIONS, mixed_versions, warning,                                 \
      "nodes differ in feature level, or the cluster uses an older one",       \
      "upgrade all nodes to one release, then run `coatcheck upgrade`")        \
    X(CONNECTIONS_FULL, connections_full, warning,                             \
      "a listener has reached its limit of clients",                           \
      "raise connections-max or the open file limit, or find a client leak")   \
    X(STORE_DAMAGED, store_damaged, critical,                                  \
      "a running replica's store is damaged or cannot be flushed",             \
      "keep the other nodes up, check this disk, and see this node's log")     \
    X(REPLICAS_DIFFER, replicas_differ, critical,                              \
      "this node leads a group whose replicas differ; no majority agrees",     \
      "start the nodes that are down; remove none, and keep your backups")     \
    X(UNDER_REPLICATED, under_replicated, critical,                            \
      "this node leads a group that has too few replicas",                     \
      "add nodes or disk space; `coatcheck plan` shows what is missing")       \
    X(CLOCK_SKEW, clock_skew, warning,                                         \
      "this node's wall clock differs from the others' by more than 5 s",      \
      "check NTP: if most clocks of a group are ahead, keys expire early")     \
    X(GROUP_CLOCK_AHEAD, group_clock_ahead, critical,                          \
      "a group led by this node has a clock over 5 s ahead of real time",      \
      "correct the clocks of all nodes, then follow docs/reference/alarms.md") \
    X(CERTIFICATE_EXPIRED, certificate_expired, critical,                      \
      "this node's certificate, or its authority's, has expired",              \
      "run `coatcheck cert renew` now: new connections are failing")           \
    X(CERTIFICATE_FLAWED, certificate_flawed, warning,                         \
      "part of a TLS file is ignored, or makes every handshake fail",          \
      "run `coatcheckd --check-config` to find the fault, and correct it")     \
    X(NOT_A_MEMBER, not_a_member, critical,                                    \
      "this node has no data, and a running cluster refuses or expects it",    \
      "if its data is lost, run `coatcheck node replace` with its old number") \
    X(ADDRESS_UNCONFIRMED, address_unconfirmed, warning,                       \
      "this node advertises a new address that cannot enter the cluster map",  \
      "check advertise-client and advertise-peer, DNS and firewalls")          \
    X(LOG_DROPPED, log_dropped, warning,                                       \
      "log lines were dropped in the last minute: their reader is too slow",   \
      "check the program that reads this node's standard error")               \
    X(SLOTS_LOCKED, slots_locked, critical,                                    \
      "a transaction has kept slots locked for more than 30 s",                \
      "restore the coordinating group's majority, or see `coatcheck recover`") \
    X(DATA_DISPUTED, data_disputed, critical,                                  \
      "a rejected peer says that this node is outdated or was removed",        \
      "delete no data directory yet: see docs/how-to/troubleshoot.md")         \
    X(ARCHIVE_BEHIND, archive_behind, warning,                                 \
      "the newest restore point is more than 30 s overdue",                    \
      "check `coatcheck archive run` and its storage, or the named group")     \
    X(ARCHIVE_GAP, archive_gap, critical,                                      \
      "changes were discarded before they were archived",                      \
      "run the agent, which takes a new base; check history-mib and disks")    \
    X(ARCHIVE_MISPLACED, archive_misplaced, warning,                           \
      "an agent waits, because its location lacks this cluster's archive",     \
      "mount the disk or correct the location; see that agent's log")          \
    X(ARCHIVE_CONTESTED, archive_contested, warning,                           \
      "this cluster and a copy of it use the same archive",                    \
      "stop the copy's agent, then see docs/reference/alarms.md")              \
    X(ARCHIVE_BASE_FAILING, archive_base_failing, warning,                     \
      "the agent cannot take a base, so restores get longer",                  \
      "see the agent's log, and check its storage")                            \
    X(ARCHIVE_PRUNE_FAILING, archive_prune_failing, warning,                   \
      "the agent cannot delete what has expired, so the archive grows",        \
      "see the agent's log, and check its right to delete")                    \
    X(ARCHIVE_KEEP_PENDING, archive_keep_pending, warning,                     \
      "a shorter retention will delete restore points within a day",           \
      "see `coatcheck archive list`; to cancel, run with the old --keep")      \
    X(STREAM_SHORTENED, stream_shortened, warning,                             \
      "a change stream has lost changes within its retention",                 \
      "raise history-mib on all nodes, free disk space, or shorten --stream")  \
    X(STANDBY_BEHIND, standby_behind, warning,                                 \
      "this standby's data is more than 30 s overdue",                         \
      "check `coatcheck archive run` in both clusters, and the primary")       \
    X(STANDBY_STOPPED, standby_stopped, critical,                              \
      "this standby cannot follow its archive",                                \
      "see `coatcheck standby status` for the cause and the remedy")           \
    X(NO_PRIMARY, no_primary, critical,                                        \
      "a switch or promotion has not finished, so writes are refused",         \
      "see `coatcheck standby status` in both clusters")                       \
    X(DEPOSED, deposed, critical,                                              \
      "another cluster was promoted, so this one refuses writes",              \
      "send applications to the new primary; salvage, then recreate this one") \
    X(WRITES_FENCED, writes_fenced, critical,                                  \
      "a write fence or the startup wait holds up writes",                     \
      "check `coatcheck archive run` and its storage")                         \
    X(COORDINATOR_BUSY, coordinator_busy, warning,                             \
      "transactions across groups queue up at a coordinator on this node",     \
      "use hash tags, more keyspaces, or a cluster client for pipelines")      \
    X(OVERLOADED, overloaded, warning,                                         \
      "requests have queued up on this node for 20 s, and wait over 0.5 s",    \
      "see `coatcheck top --by user`; limit that user, or add capacity")       \
    X(GROUP_LARGE, group_large, warning,                                       \
      "this node leads a group that is too large to be repaired quickly",      \
      "see `coatcheck plan`, and look for a very large database or hash tag")  \
    X(CHANGE_STALLED, change_stalled, warning,                                 \
      "a change of nodes, groups or slots has made no progress for a minute",  \
      "see `coatcheck plan` for the cause and the remedy")                     \
    X(ZONE_RISK, zone_risk, warning,                                           \
      "this node leads a group that the loss of one zone would stop",          \
      "see `coatcheck plan`; if nothing is planned, add nodes in other zones") \
    X(SETTING_IGNORED, setting_ignored, warning,                               \
      "a setting of this node has no effect",                                  \
      "run the command that the alarm names, or correct the setting")          \
    X(VALUE_LIMIT_HIGH, value_limit_high, warning,                             \
      "this node has too little memory for the cluster's value limit",         \
      "give it more memory or fewer threads, or lower `coatcheck value-limit`")\
    X(CREDENTIAL_EXPIRING, credential_expiring, warning,                       \
      "a user's token or certificate expires within 21 days",                  \
      "replace it with `coatcheck token create` or `cert renew`, or revoke it")

enum alarm {
#define X(constant, name, severity, meaning, advice) ALARM_##constant,
    ALARM_LIST(X)
#undef X
    ALARMS
};

struct alarm_kind {
    const char *name, *severity, *meaning, *advice;
};

extern const struct alarm_kind alarm_kinds[ALARMS];

#endif
