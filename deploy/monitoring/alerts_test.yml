# promtool test rules alerts_test.yml
# Each rule fires for the instance "bad", and not for "good", which stays just short of it.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: every alarm fires when it has lasted, and ends with its cause
    interval: 1m
    input_series:
      - {series: 'coatcheck_alarm{instance="bad", alarm="no_leader"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="lagging"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="quarantined"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="lost"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="node_down"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="link_down"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="disk_low"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="log_damaged"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="clock_jump"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="sync_slow"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="certificate_expiring"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="certificate_bad"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="insecure"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="mixed_versions"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="connections_full"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="store_damaged"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="replicas_differ"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="under_replicated"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="clock_skew"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="group_clock_ahead"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="certificate_expired"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="certificate_flawed"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="not_a_member"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="address_unconfirmed"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="log_dropped"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="slots_locked"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="coordinator_busy"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="overloaded"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="group_large"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="change_stalled"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="data_disputed"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="zone_risk"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_misplaced"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_contested"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_base_failing"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_prune_failing"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_keep_pending"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_behind"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="archive_gap"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="stream_shortened"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="standby_behind"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="standby_stopped"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="writes_fenced"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="no_primary"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="deposed"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="setting_ignored"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="value_limit_high"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="credential_expiring"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="good", alarm="credential_expiring"}', values: '0+0x3 1+0x59 0+0x7'}
      - {series: 'coatcheck_alarm{instance="bad", alarm="of_a_later_release"}', values: '1+0x65 0+0x5'}
      - {series: 'coatcheck_alarm{instance="good", alarm="no_leader"}', values: '1 0+0x70'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 0m
        exp_samples:
          - {labels: '{alertname="CoatcheckClockJump", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLogDamaged", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLogDropped", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckSlotsLocked", instance="bad"}', value: 1}
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="CoatcheckNoLeader", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLagging", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckQuarantined", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLost", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckNodeDown", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLinkDown", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckDiskLow", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLogDamaged", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckClockJump", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckSyncSlow", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCertificateExpiring", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCertificateBad", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckInsecure", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckMixedVersions", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckConnectionsFull", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckStoreDamaged", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckReplicasDiffer", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckUnderReplicated", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckClockSkew", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckGroupClockAhead", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCertificateExpired", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCertificateFlawed", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckNotAMember", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckAddressUnconfirmed", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckLogDropped", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckSlotsLocked", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCoordinatorBusy", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckOverloaded", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckGroupLarge", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckChangeStalled", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckDataDisputed", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckZoneRisk", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveMisplaced", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveContested", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveBaseFailing", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchivePruneFailing", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveKeepPending", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveBehind", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckArchiveGap", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckStreamShortened", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckStandbyBehind", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckStandbyStopped", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckWritesFenced", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckNoPrimary", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckSettingIgnored", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckValueLimitHigh", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckCredentialExpiring", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckDeposed", instance="bad"}', value: 1}
          - {labels: '{alertname="CoatcheckAlarm", instance="bad"}', value: 1}
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 67m
        exp_samples: []

  - name: a node that is not scraped, beside one that restarts
    interval: 1m
    input_series:
      - {series: 'up{job="coatcheck", instance="bad"}', values: '0+0x5'}
      - {series: 'up{job="coatcheck", instance="good"}', values: '1 1 1 0 0 0'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="CoatcheckNotScraped", instance="bad"}', value: 1}

  - name: two slow syncs in a hundred, beside one in two hundred
    interval: 1m
    input_series:
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="bad", le="0.067108864"}', values: '0+980x20'}
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="bad", le="0.134217728"}', values: '0+980x20'}
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="bad", le="+Inf"}', values: '0+1000x20'}
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="good", le="0.067108864"}', values: '0+995x20'}
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="good", le="0.134217728"}', values: '0+995x20'}
      - {series: 'coatcheck_log_sync_duration_seconds_bucket{instance="good", le="+Inf"}', values: '0+1000x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoatcheckSyncLatencyHigh", instance="bad"}', value: 1}

  - name: as many changes of leaders in two groups as in sixty
    interval: 1m
    input_series:
      - {series: 'coatcheck_leader_changes_total{instance="bad"}', values: '0+1x20'}
      - {series: 'coatcheck_groups{instance="bad", role="leader"}', values: '2+0x20'}
      - {series: 'coatcheck_leader_changes_total{instance="good"}', values: '0+1x20'}
      - {series: 'coatcheck_groups{instance="good", role="follower"}', values: '60+0x20'}
      - {series: 'coatcheck_leader_changes_total{instance="good", cluster="restarted"}', values: '0+1x20'}
      - {series: 'coatcheck_groups{instance="good", cluster="restarted", role="leader"}', values: '2+0x20'}
      - {series: 'process_cpu_seconds_total{instance="other", cluster="restarted"}', values: '50+1x3 0+1x16'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="CoatcheckLeadersChange", instance="bad"}', value: 1}

  - name: failures of the cluster, beside mistakes of clients
    interval: 1m
    input_series:
      - {series: 'coatcheck_client_requests_total{instance="bad", door="redis", kind="read", outcome="ok"}', values: '0+1000x20'}
      - {series: 'coatcheck_client_requests_total{instance="bad", door="redis", kind="other", outcome="ok"}', values: '0+9000x20'}
      - {series: 'coatcheck_client_requests_total{instance="bad", door="redis", kind="write", outcome="failed"}', values: '0+20x20'}
      - {series: 'coatcheck_client_requests_total{instance="good", door="redis", kind="read", outcome="ok"}', values: '0+1000x20'}
      - {series: 'coatcheck_client_requests_total{instance="good", door="redis", kind="write", outcome="failed"}', values: '0+5x20'}
      - {series: 'coatcheck_client_requests_total{instance="good", door="redis", kind="write", outcome="rejected"}', values: '0+500x20'}
      - {series: 'coatcheck_request_errors_total{instance="good", status="UNAVAILABLE"}', values: '0+400x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoatcheckRequestsFail", instance="bad"}', value: 1}

  - name: a disk that lasts three hours, beside one that lasts fifteen
    interval: 1m
    input_series:
      - {series: 'coatcheck_disk_free_bytes{instance="bad"}', values: '2500-10x60'}
      - {series: 'coatcheck_disk_reserve_bytes{instance="bad"}', values: '100+0x60'}
      - {series: 'coatcheck_disk_free_bytes{instance="good"}', values: '9700-10x60'}
      - {series: 'coatcheck_disk_reserve_bytes{instance="good"}', values: '100+0x60'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="CoatcheckDiskFills", instance="bad"}', value: 1}

  - name: a certificate with two days left, beside one with four
    interval: 1m
    input_series:
      - {series: 'coatcheck_certificate_expiry_timestamp_seconds{instance="bad", use="node"}', values: '172800+0x20'}
      - {series: 'coatcheck_certificate_expiry_timestamp_seconds{instance="good", use="node"}', values: '345600+0x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoatcheckCertificateEnds", instance="bad"}', value: 1}

  - name: ten wrong logins a minute, beside four
    interval: 1m
    input_series:
      - {series: 'coatcheck_logins_total{instance="bad", result="wrong"}', values: '0+10x20'}
      - {series: 'coatcheck_logins_total{instance="good", result="wrong"}', values: '0+4x20'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoatcheckLoginsFail", instance="bad"}', value: 1}

  - name: all pods vanish, beside a cluster that loses one and a short gap
    interval: 1m
    input_series:
      - {series: 'up{job="coatcheck", namespace="bad", instance="a"}', values: '1+0x5 stale'}
      - {series: 'up{job="coatcheck", namespace="bad", instance="b"}', values: '1+0x5 stale'}
      - {series: 'up{job="coatcheck", namespace="good", instance="a"}', values: '1+0x5 stale'}
      - {series: 'up{job="coatcheck", namespace="good", instance="b"}', values: '1+0x12 stale _ _ 1'}
    promql_expr_test:
      - expr: 'count by (alertname, namespace) (ALERTS{alertstate="firing"})'
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="CoatcheckClusterGone", namespace="bad"}', value: 1}

  - name: a restart every five minutes, beside three rolling restarts
    interval: 1m
    input_series:
      - {series: 'coatcheck_uptime_seconds{instance="bad"}', values: '5+60x4 5+60x4 5+60x4 5+60x4 5+60x4'}
      - {series: 'coatcheck_uptime_seconds{instance="good"}', values: '5+60x4 5+60x4 5+60x4 5+60x9'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="CoatcheckNodeRestarts", instance="bad"}', value: 1}

  - name: memory near the limit with a dip, beside a short peak
    interval: 1m
    input_series:
      - {series: 'process_resident_memory_bytes{instance="bad"}', values: '95+0x7 85 95+0x5'}
      - {series: 'coatcheck_memory_limit_bytes{instance="bad"}', values: '100+0x15'}
      - {series: 'process_resident_memory_bytes{instance="good"}', values: '88+0x7 99+0x5'}
      - {series: 'coatcheck_memory_limit_bytes{instance="good"}', values: '100+0x15'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="CoatcheckMemoryHigh", instance="bad"}', value: 1}

  - name: a slow node, beside a drained one
    interval: 1m
    input_series:
      - {series: 'coatcheck_not_leading{instance="bad", reason="slow_disk"}', values: '1+0x15'}
      - {series: 'coatcheck_not_leading{instance="good", reason="drained"}', values: '1+0x15'}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="CoatcheckNodeSlow", instance="bad"}', value: 1}
