# promtool test rules alerts_backup_test.yml
# These rules take days to fire, so they are evaluated only once an hour.
rule_files: [alerts.yml]
evaluation_interval: 1h

tests:
  - name: backups that stop or never work, beside clusters that need none
    interval: 1h
    input_series:
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="stopped"}', values: '1+0x200'}
      - {series: 'up{cluster="stopped"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="working", backups="daily"}', values: '1+0x29 86400+3600x170'}
      - {series: 'up{cluster="working", backups="daily"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="weekly", backups="weekly"}', values: '1+0x200'}
      - {series: 'up{cluster="weekly", backups="weekly"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="once", backups="none"}', values: '1+0x200'}
      - {series: 'up{cluster="once", backups="none"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="never"}', values: '0+0x200'}
      - {series: 'up{cluster="never"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="broken", backups="daily"}', values: '0+0x200'}
      - {series: 'up{cluster="broken", backups="daily"}', values: '1+0x200'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="future"}', values: '9000000+0x200'}
      - {series: 'up{cluster="future"}', values: '1+0x200'}
    promql_expr_test:
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 35h
        exp_samples:
          - {labels: '{alertname="CoatcheckBackupOld", cluster="future"}', value: 1}
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 38h
        exp_samples:
          - {labels: '{alertname="CoatcheckBackupOld", cluster="future"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupOld", cluster="stopped"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupMissing", cluster="broken"}', value: 1}
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 191h
        exp_samples:
          - {labels: '{alertname="CoatcheckBackupOld", cluster="future"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupOld", cluster="stopped"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupMissing", cluster="broken"}', value: 1}
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 194h
        exp_samples:
          - {labels: '{alertname="CoatcheckBackupOld", cluster="future"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupOld", cluster="stopped"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupMissing", cluster="broken"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupOld", cluster="weekly"}', value: 1}

  - name: one backup by hand, beside an archive that works, stops, or does not replace a daily job
    interval: 1h
    input_series:
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="archived"}', values: '1+0x40'}
      - {series: 'coatcheck_archive_restorable_timestamp_seconds{cluster="archived", point="newest"}', values: '1+3600x40'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="stopped"}', values: '1+0x40'}
      - {series: 'coatcheck_archive_restorable_timestamp_seconds{cluster="stopped", point="newest"}', values: '1+0x40'}
      - {series: 'coatcheck_last_backup_timestamp_seconds{cluster="job", backups="daily"}', values: '1+0x40'}
      - {series: 'up{cluster="job", backups="daily"}', values: '1+0x40'}
      - {series: 'coatcheck_archive_restorable_timestamp_seconds{cluster="job", backups="daily", point="newest"}', values: '1+3600x40'}
    promql_expr_test:
      - expr: 'count by (alertname, cluster) (ALERTS{alertstate="firing"})'
        eval_time: 38h
        exp_samples:
          - {labels: '{alertname="CoatcheckBackupOld", cluster="stopped"}', value: 1}
          - {labels: '{alertname="CoatcheckBackupOld", cluster="job"}', value: 1}
