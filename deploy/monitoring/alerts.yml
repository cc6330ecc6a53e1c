# Alert rules for Coatcheck; tested by alerts_test.yml. Alarms are explained in docs/reference/alarms.md.
groups:
  - name: coatcheck-alarms
    rules:
      - alert: CoatcheckNoLeader
        expr: coatcheck_alarm{alarm="no_leader"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica on this node has no known leader"
          description: "start stopped nodes, check the network, or see `coatcheck recover`"
      - alert: CoatcheckLagging
        expr: coatcheck_alarm{alarm="lagging"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a replica is more than 256 entries behind, or is being rebuilt"
          description: "restart no other node; if it lasts, check the lagging node's disk"
      - alert: CoatcheckQuarantined
        expr: coatcheck_alarm{alarm="quarantined"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica on this node is damaged, has failed or is refused"
          description: "check this disk; see `coatcheck plan`, then `coatcheck recover`"
      - alert: CoatcheckLost
        expr: coatcheck_alarm{alarm="lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the data of a replica on this node is missing"
          description: "keep all nodes up; see `coatcheck plan`, then `coatcheck recover`"
      - alert: CoatcheckNodeDown
        expr: coatcheck_alarm{alarm="node_down"} == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node cannot reach another node of the cluster"
          description: "start that node, check the network, or run `coatcheck node replace`"
      - alert: CoatcheckLinkDown
        expr: coatcheck_alarm{alarm="link_down"} == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node reaches another node only through a third one"
          description: "repair the network between the two before you stop any node"
      - alert: CoatcheckDiskLow
        expr: coatcheck_alarm{alarm="disk_low"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is nearly full, and writes that add data are refused"
          description: "free some space, delete keys, or raise disk-quota-mib"
      - alert: CoatcheckLogDamaged
        expr: coatcheck_alarm{alarm="log_damaged"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a segment of this node's log cannot be read"
          description: "check the disk; do not restart this node until the alarm clears"
      - alert: CoatcheckClockJump
        expr: coatcheck_alarm{alarm="clock_jump"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the wall clock has jumped forward by more than 10 s"
          description: "check NTP: a clock that is ahead makes keys and locks expire early"
      - alert: CoatcheckSyncSlow
        expr: coatcheck_alarm{alarm="sync_slow"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: syncs of the log take longer than 100 ms"
          description: "check what else uses the disk, or give the node a faster one"
      - alert: CoatcheckCertificateExpiring
        expr: coatcheck_alarm{alarm="certificate_expiring"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node's certificate, or its authority's, expires within 21 days"
          description: "run `coatcheck cert renew`, and copy the result over the old file"
      - alert: CoatcheckCertificateBad
        expr: coatcheck_alarm{alarm="certificate_bad"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the TLS files are unusable; the previous ones are still in use"
          description: "fix the TLS files before restarting this node, or it will not start"
      - alert: CoatcheckInsecure
        expr: coatcheck_alarm{alarm="insecure"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: other machines are served without TLS, or as if they were trusted"
          description: "switch to TLS and remove `insecure`: see docs/how-to/tls.md"
      - alert: CoatcheckMixedVersions
        expr: coatcheck_alarm{alarm="mixed_versions"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: nodes differ in feature level, or the cluster uses an older one"
          description: "upgrade all nodes to one release, then run `coatcheck upgrade`"
      - alert: CoatcheckConnectionsFull
        expr: coatcheck_alarm{alarm="connections_full"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a listener has reached its limit of clients"
          description: "raise connections-max or the open file limit, or find a client leak"
      - alert: CoatcheckStoreDamaged
        expr: coatcheck_alarm{alarm="store_damaged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a running replica's store is damaged or cannot be flushed"
          description: "keep the other nodes up, check this disk, and see this node's log"
      - alert: CoatcheckReplicasDiffer
        expr: coatcheck_alarm{alarm="replicas_differ"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node leads a group whose replicas differ; no majority agrees"
          description: "start the nodes that are down; remove none, and keep your backups"
      - alert: CoatcheckUnderReplicated
        expr: coatcheck_alarm{alarm="under_replicated"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node leads a group that has too few replicas"
          description: "add nodes or disk space; `coatcheck plan` shows what is missing"
      - alert: CoatcheckClockSkew
        expr: coatcheck_alarm{alarm="clock_skew"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node's wall clock differs from the others' by more than 5 s"
          description: "check NTP: if most clocks of a group are ahead, keys expire early"
      - alert: CoatcheckGroupClockAhead
        expr: coatcheck_alarm{alarm="group_clock_ahead"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a group led by this node has a clock over 5 s ahead of real time"
          description: "correct the clocks of all nodes, then follow docs/reference/alarms.md"
      - alert: CoatcheckCertificateExpired
        expr: coatcheck_alarm{alarm="certificate_expired"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node's certificate, or its authority's, has expired"
          description: "run `coatcheck cert renew` now: new connections are failing"
      - alert: CoatcheckCertificateFlawed
        expr: coatcheck_alarm{alarm="certificate_flawed"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: part of a TLS file is ignored, or makes every handshake fail"
          description: "run `coatcheckd --check-config` to find the fault, and correct it"
      - alert: CoatcheckNotAMember
        expr: coatcheck_alarm{alarm="not_a_member"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node has no data, and a running cluster refuses or expects it"
          description: "if its data is lost, run `coatcheck node replace` with its old number"
      - alert: CoatcheckAddressUnconfirmed
        expr: coatcheck_alarm{alarm="address_unconfirmed"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node advertises a new address that cannot enter the cluster map"
          description: "check advertise-client and advertise-peer, DNS and firewalls"
      - alert: CoatcheckLogDropped
        expr: coatcheck_alarm{alarm="log_dropped"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: log lines were dropped in the last minute: their reader is too slow"
          description: "check the program that reads this node's standard error"
      - alert: CoatcheckSlotsLocked
        expr: coatcheck_alarm{alarm="slots_locked"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a transaction has kept slots locked for more than 30 s"
          description: "restore the coordinating group's majority, or see `coatcheck recover`"
      - alert: CoatcheckCoordinatorBusy
        expr: coatcheck_alarm{alarm="coordinator_busy"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: transactions across groups queue up at a coordinator on this node"
          description: "use hash tags, more keyspaces, or a cluster client for pipelines"
      - alert: CoatcheckOverloaded
        expr: coatcheck_alarm{alarm="overloaded"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: requests have queued up on this node for 20 s, and wait over 0.5 s"
          description: "`coatcheck status` names the busiest users; limit them, or add capacity"
      - alert: CoatcheckGroupLarge
        expr: coatcheck_alarm{alarm="group_large"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node leads a group that is too large to be repaired quickly"
          description: "see `coatcheck plan`, and look for a very large database or hash tag"
      - alert: CoatcheckChangeStalled
        expr: coatcheck_alarm{alarm="change_stalled"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a change of nodes, groups or slots has made no progress for a minute"
          description: "see `coatcheck plan` for the cause and the remedy"
      - alert: CoatcheckDataDisputed
        expr: coatcheck_alarm{alarm="data_disputed"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a rejected peer says that this node is outdated or was removed"
          description: "delete no data directory yet: see docs/how-to/troubleshoot.md"
      - alert: CoatcheckZoneRisk
        expr: coatcheck_alarm{alarm="zone_risk"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node leads a group that the loss of one zone would stop"
          description: "see `coatcheck plan`; if nothing is planned, add nodes in other zones"
      - alert: CoatcheckArchiveBehind
        expr: coatcheck_alarm{alarm="archive_behind"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the newest restore point is more than 30 s overdue"
          description: "check `coatcheck archive run` and its storage, or the named group"
      - alert: CoatcheckArchiveGap
        expr: coatcheck_alarm{alarm="archive_gap"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: changes were discarded before they were archived"
          description: "run the agent, which takes a new base; check history-mib and disks"
      - alert: CoatcheckArchiveMisplaced
        expr: coatcheck_alarm{alarm="archive_misplaced"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an agent waits, because its location lacks this cluster's archive"
          description: "mount the disk or correct the location; see that agent's log"
      - alert: CoatcheckArchiveContested
        expr: coatcheck_alarm{alarm="archive_contested"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this cluster and a copy of it use the same archive"
          description: "stop the copy's agent, then see docs/reference/alarms.md"
      - alert: CoatcheckArchiveBaseFailing
        expr: coatcheck_alarm{alarm="archive_base_failing"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the agent cannot take a base, so restores get longer"
          description: "see the agent's log, and check its storage"
      - alert: CoatcheckArchivePruneFailing
        expr: coatcheck_alarm{alarm="archive_prune_failing"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the agent cannot delete what has expired, so the archive grows"
          description: "see the agent's log, and check its right to delete"
      - alert: CoatcheckArchiveKeepPending
        expr: coatcheck_alarm{alarm="archive_keep_pending"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a shorter retention will delete restore points within a day"
          description: "see `coatcheck archive list`; to cancel, run with the old --keep"
      - alert: CoatcheckStreamShortened
        expr: coatcheck_alarm{alarm="stream_shortened"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a change stream has lost changes within its retention"
          description: "raise history-mib on all nodes, free disk space, or shorten --stream"
      - alert: CoatcheckStandbyBehind
        expr: coatcheck_alarm{alarm="standby_behind"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this standby's data is more than 30 s overdue"
          description: "check `coatcheck archive run` in both clusters, and the primary"
      - alert: CoatcheckStandbyStopped
        expr: coatcheck_alarm{alarm="standby_stopped"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this standby cannot follow its archive"
          description: "see `coatcheck standby status` for the cause and the remedy"
      - alert: CoatcheckWritesFenced
        expr: coatcheck_alarm{alarm="writes_fenced"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a write fence or the startup wait holds up writes"
          description: "check `coatcheck archive run` and its storage"
      - alert: CoatcheckNoPrimary
        expr: coatcheck_alarm{alarm="no_primary"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a switch or promotion has not finished, so writes are refused"
          description: "see `coatcheck standby status` in both clusters"
      - alert: CoatcheckDeposed
        expr: coatcheck_alarm{alarm="deposed"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: another cluster was promoted, so this one refuses writes"
          description: "send applications to the new primary; salvage, then recreate this one"
      - alert: CoatcheckSettingIgnored
        expr: coatcheck_alarm{alarm="setting_ignored"} == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a setting of this node has no effect"
          description: "run the command that the alarm names, or correct the setting"
      - alert: CoatcheckValueLimitHigh
        expr: coatcheck_alarm{alarm="value_limit_high"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node has too little memory for the cluster's value limit"
          description: "give it more memory or fewer threads, or lower `coatcheck value-limit`"
      - alert: CoatcheckCredentialExpiring
        expr: coatcheck_alarm{alarm="credential_expiring"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a user's token or certificate expires within 21 days"
          description: "replace it with `coatcheck token create` or `cert renew`, or revoke it"
      # Catches alarms that are newer than this file.
      - alert: CoatcheckAlarm
        expr: coatcheck_alarm{alarm!~"no_leader|lagging|quarantined|lost|node_down|link_down|disk_low|log_damaged|clock_jump|sync_slow|certificate_expiring|certificate_bad|insecure|mixed_versions|connections_full|store_damaged|replicas_differ|under_replicated|clock_skew|group_clock_ahead|certificate_expired|certificate_flawed|not_a_member|address_unconfirmed|log_dropped|slots_locked|coordinator_busy|overloaded|group_large|change_stalled|data_disputed|zone_risk|archive_behind|archive_gap|archive_misplaced|archive_contested|archive_base_failing|archive_prune_failing|archive_keep_pending|stream_shortened|standby_behind|standby_stopped|no_primary|deposed|writes_fenced|setting_ignored|value_limit_high|credential_expiring"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the alarm {{ $labels.alarm }} is active"
          description: "run `coatcheck status` for advice"

  - name: coatcheck-trends
    rules:
      - alert: CoatcheckNotScraped
        expr: up{job="coatcheck"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the node does not answer Prometheus"
          description: "start the node; scraping from another machine needs a login or metrics-open, and a host name must be one that the node accepts (http-names)"
      # With service discovery, a target that vanishes has no `up` at all. Unlike absent(), this
      # finds one cluster among several. It ends after a day, as the cluster may be retired.
      - alert: CoatcheckClusterGone
        expr: >
          group by (job, cluster, namespace, service) (last_over_time(up{job="coatcheck"}[1d]))
          unless group by (job, cluster, namespace, service) (up{job="coatcheck"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "all nodes of a cluster have vanished from Prometheus' targets"
          description: "check whether the pods can be scheduled, and check the service discovery"
      - alert: CoatcheckNodeRestarts
        expr: resets(coatcheck_uptime_seconds[2h]) >= 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the node has restarted {{ $value }} times within 2 hours"
          description: "read the end of its previous log, and look for out-of-memory kills and failed liveness probes"
      - alert: CoatcheckNodeSlow
        expr: coatcheck_not_leading{reason=~"slow_disk|slow_network|pauses|disk_hung"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the node has given up its leaders ({{ $labels.reason }})"
          description: "see `coatcheck status`, and check the node's disk, network and CPU"
      - alert: CoatcheckMemoryHigh
        expr: avg_over_time(process_resident_memory_bytes[5m]) / coatcheck_memory_limit_bytes > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the node uses {{ $value | humanizePercentage }} of its memory limit"
          description: "see `coatcheck status --memory`; raise the limit or lower memory-mib"
      # The target label `backups` is daily, weekly, none or unset: see docs/how-to/monitor.md.
      # abs() keeps a time from a clock that is far ahead from silencing the rule.
      # Without the label, a recent restore point of the archive counts as a backup.
      - alert: CoatcheckBackupOld
        expr: >
          abs(time() - max by (job, cluster, namespace, service) (coatcheck_last_backup_timestamp_seconds > 0 unless up{backups=~"none|weekly"})) > 36 * 3600
          unless on (job, cluster, namespace, service)
          abs(time() - (coatcheck_archive_restorable_timestamp_seconds{point="newest"} unless ignoring (point) up{backups="daily"})) <= 36 * 3600
          or abs(time() - max by (job, cluster, namespace, service) (coatcheck_last_backup_timestamp_seconds > 0 and up{backups="weekly"})) > 8 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "the last completed backup is {{ $value | humanizeDuration }} old"
          description: "read the log of the backup job; if this cluster needs no backups, give its targets the label backups=none"
      - alert: CoatcheckBackupMissing
        expr: max by (job, cluster, namespace, service) (coatcheck_last_backup_timestamp_seconds and up{backups=~"daily|weekly"}) == 0
        for: 36h
        labels: {severity: warning}
        annotations:
          summary: "backups are expected, but none has ever completed"
          description: "take the first backup now, and read the log of the backup job"
      - alert: CoatcheckSyncLatencyHigh
        expr: histogram_quantile(0.99, rate(coatcheck_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: 1% of the log's syncs take {{ $value | humanizeDuration }} or longer"
          description: "check what else uses the disk, or give the node a faster one"
      # Counted per group, because restarting one node changes many leaders twice.
      # Leaders that follow their clients change more often in a rolling restart, in which no node restarts twice.
      - alert: CoatcheckLeadersChange
        expr: >
          increase(coatcheck_leader_changes_total[15m]) / (sum without (role) (coatcheck_groups) > 0) >= 4
          unless on (job, cluster, namespace, service)
          max by (job, cluster, namespace, service) (resets(process_cpu_seconds_total[20m])) == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its groups have had {{ $value | humanize }} new leaders each within 15 minutes"
          description: "look for nodes that restart or lack CPU, slow disks and lost packets; raise election-ms if the cause cannot be removed"
      # Counts only the cluster's faults, once per request. PINGs would dilute the ratio.
      - alert: CoatcheckRequestsFail
        expr: >
          sum without (door, kind, outcome) (rate(coatcheck_client_requests_total{kind!="other", outcome="failed"}[5m]))
          / sum without (door, kind, outcome) (rate(coatcheck_client_requests_total{kind!="other"}[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the requests fail"
          description: "see `coatcheck status`, and coatcheck_request_errors_total by status"
      - alert: CoatcheckDiskFills
        expr: predict_linear(coatcheck_disk_free_bytes[1h], 4 * 3600) < coatcheck_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: at this rate, writes that add data will be refused within 4 hours"
          description: "free some space, delete keys, raise disk-quota-mib, or add nodes"
      - alert: CoatcheckCertificateEnds
        expr: coatcheck_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.use }} certificate expires in {{ $value | humanizeDuration }}"
          description: "run `coatcheck cert renew` now: a node with an expired certificate cannot make connections"
      - alert: CoatcheckLoginsFail
        expr: rate(coatcheck_logins_total{result="wrong"}[5m]) * 60 > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} logins per minute fail"
          description: "the audit_wrong lines in the node's log show the users and their addresses"
