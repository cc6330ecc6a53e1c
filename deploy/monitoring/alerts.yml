# Alert rules for Coatcheck; tested by alerts_test.yml. Alarms are explained in docs/reference/alarms.md.
groups:
  - name: coatcheck-alarms
    rules:
      - alert: CoatcheckNoLeader
        expr: coatcheck_alarm{alarm="no_leader"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica on this node knows no leader of its group"
          description: "start the nodes that are down, and check the network between them"
      - alert: CoatcheckLagging
        expr: coatcheck_alarm{alarm="lagging"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a replica is more than 256 entries behind, or is being rebuilt"
          description: "restart no other node; if it stays, look at that node's disk and CPU"
      - alert: CoatcheckQuarantined
        expr: coatcheck_alarm{alarm="quarantined"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica on this node is damaged, has failed or is refused"
          description: "keep the other nodes up, check this disk, and see `coatcheck plan`"
      - alert: CoatcheckLost
        expr: coatcheck_alarm{alarm="lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the data of a replica on this node is missing"
          description: "keep the other nodes up while it is made anew: see `coatcheck plan`"
      - alert: CoatcheckNodeDown
        expr: coatcheck_alarm{alarm="node_down"} == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node does not hear another one of the cluster"
          description: "start it, check the network, or `coatcheck node replace` it"
      - alert: CoatcheckDiskLow
        expr: coatcheck_alarm{alarm="disk_low"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the disk is nearly full, and sets are refused"
          description: "free some space, delete keys, or raise disk-quota-mib"
      - alert: CoatcheckLogDamaged
        expr: coatcheck_alarm{alarm="log_damaged"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a segment of this node's log cannot be read"
          description: "check the disk; do not restart this node before the alarm is over"
      - alert: CoatcheckClockJump
        expr: coatcheck_alarm{alarm="clock_jump"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the wall clock has jumped forward by more than 10 s"
          description: "check NTP: a clock that is ahead lets keys and locks expire early"
      - alert: CoatcheckSyncSlow
        expr: coatcheck_alarm{alarm="sync_slow"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: syncs of the log take longer than 100 ms"
          description: "see what else uses the disk, or give the node a faster one"
      - alert: CoatcheckCertificateExpiring
        expr: coatcheck_alarm{alarm="certificate_expiring"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node's certificate, or its authority's, ends within 21 days"
          description: "`coatcheck cert renew` it, and copy it over the old file"
      - alert: CoatcheckCertificateBad
        expr: coatcheck_alarm{alarm="certificate_bad"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the files of TLS cannot be used; those from before still are"
          description: "mend them before this node is restarted: it would not start"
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
          description: "bring all nodes to one release, then run `coatcheck upgrade`"
      - alert: CoatcheckConnectionsFull
        expr: coatcheck_alarm{alarm="connections_full"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a listener has all the clients that it may have"
          description: "raise connections-max or the limit of open files, or find who leaks"
      - alert: CoatcheckStoreDamaged
        expr: coatcheck_alarm{alarm="store_damaged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a replica here serves, but its store is damaged or cannot be flushed"
          description: "keep the other nodes up, check this disk, and see this node's log"
      - alert: CoatcheckReplicasDiffer
        expr: coatcheck_alarm{alarm="replicas_differ"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the replicas of a group led here differ, and no majority agrees"
          description: "start the nodes that are down; take none away, and keep your backups"
      - alert: CoatcheckUnderReplicated
        expr: coatcheck_alarm{alarm="under_replicated"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: a group led here has fewer replicas than it should"
          description: "add nodes or space; `coatcheck plan` says what the group waits for"
      - alert: CoatcheckClockSkew
        expr: coatcheck_alarm{alarm="clock_skew"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: this node's wall clock is more than 5 s from the others'"
          description: "check NTP: once most clocks of a group are ahead, keys expire early"
      - alert: CoatcheckGroupClockAhead
        expr: coatcheck_alarm{alarm="group_clock_ahead"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the clock of a group led here is more than 5 s ahead of real time"
          description: "correct the clocks of all nodes, then follow docs/reference/alarms.md"
      - alert: CoatcheckCertificateExpired
        expr: coatcheck_alarm{alarm="certificate_expired"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node's certificate, or its authority's, has expired"
          description: "`coatcheck cert renew` it now: new connections fail"
      - alert: CoatcheckCertificateFlawed
        expr: coatcheck_alarm{alarm="certificate_flawed"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a TLS file has a part that is ignored, or that fails every handshake"
          description: "correct it: `coatcheckd --check-config` names the fault"
      - alert: CoatcheckNotAMember
        expr: coatcheck_alarm{alarm="not_a_member"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: this node has no data, and a running cluster refuses or expects it"
          description: "if it has lost its data: `coatcheck node replace` with its former id"
      - alert: CoatcheckLogDropped
        expr: coatcheck_alarm{alarm="log_dropped"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: log lines were dropped in the last minute, as nobody reads them"
          description: "check the program that reads this node's standard error"
      # Those of a later release than this file.
      - alert: CoatcheckAlarm
        expr: coatcheck_alarm{alarm!~"no_leader|lagging|quarantined|lost|node_down|disk_low|log_damaged|clock_jump|sync_slow|certificate_expiring|certificate_bad|insecure|mixed_versions|connections_full|store_damaged|replicas_differ|under_replicated|clock_skew|group_clock_ahead|certificate_expired|certificate_flawed|not_a_member|log_dropped"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the alarm {{ $labels.alarm }} is on"
          description: "`coatcheck status` says what to do"

  - name: coatcheck-trends
    rules:
      - alert: CoatcheckNotScraped
        expr: up{job="coatcheck"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the node does not answer Prometheus"
          description: "start it; from another machine it is scraped only with a login or metrics-open, and by a name only if it knows that"
      - alert: CoatcheckSyncLatencyHigh
        expr: histogram_quantile(0.99, rate(coatcheck_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: one sync of the log in a hundred takes {{ $value | humanizeDuration }} or longer"
          description: "see what else uses the disk, or give the node a faster one"
      # For each group: the restart of one node changes the leader of many, twice.
      - alert: CoatcheckLeadersChange
        expr: increase(coatcheck_leader_changes_total[15m]) / (sum without (role) (coatcheck_groups) > 0) >= 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: its groups have had {{ $value | humanize }} new leaders each within 15 minutes"
          description: "look for nodes that restart or starve, slow disks and lost packets; raise election-ms if that is how it is"
      # Only what is the cluster's fault; clients repeat NOT_LEADER and MOVED at once.
      - alert: CoatcheckRequestsFail
        expr: >
          sum without (status) (rate(coatcheck_request_errors_total{status=~"BUSY|UNAVAILABLE|TIMEOUT|UNKNOWN|DISK_FULL|CORRUPT|IO_ERROR|NO_MEMORY|QUARANTINED|INTERNAL|STALLED"}[5m]))
          / sum without (door, op) (rate(coatcheck_requests_total[5m])) > 0.01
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
          summary: "{{ $labels.instance }}: at this rate sets will be refused within 4 hours"
          description: "free some space, delete keys, raise disk-quota-mib, or add nodes"
      - alert: CoatcheckCertificateEnds
        expr: coatcheck_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.use }} certificate ends in {{ $value | humanizeDuration }}"
          description: "`coatcheck cert renew` it now: with an expired one a node makes no connections"
      - alert: CoatcheckLoginsFail
        expr: rate(coatcheck_logins_total{result="wrong"}[5m]) * 60 > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} logins a minute are wrong"
          description: "the lines audit_wrong in its log say whose, and from where"
