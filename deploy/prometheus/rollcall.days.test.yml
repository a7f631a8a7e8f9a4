# The cases that last for days. At the interval of rollcall.rules.test.yml, they would be slow.
rule_files: [rollcall.rules.yml]
evaluation_interval: 30m
tests:
  - name: the newest backup of a cluster counts, and releases may be mixed for a day
    interval: 30m
    input_series:
      - { series: 'rollcall_last_backup_timestamp_seconds{job="saved",instance="a"}', values: 0x100 }
      - { series: 'rollcall_last_backup_timestamp_seconds{job="saved",instance="b"}', values: 86400x100 }
      - { series: 'rollcall_last_backup_timestamp_seconds{job="never",instance="c"}', values: 0x100 }
      - { series: 'rollcall_build_info{instance="a",version="0.3.0"}', values: 1x100 }
      - { series: 'rollcall_build_info{instance="b",version="0.3.0"}', values: 1x100 }
      - { series: 'rollcall_build_info{instance="c",version="0.2.0"}', values: 1x50 }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 23h, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 24h30m
        exp_samples:
          - { labels: '{alertname="RollcallReleasesMixed"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 49h30m
        exp_samples:
          - { labels: '{alertname="RollcallBackupOld", job="never"}', value: 1 }
