rule_files: [rollcall.rules.yml]
evaluation_interval: 30s
tests:
  - name: a service fails on both of its hosts, another on one
    interval: 30s
    input_series:
      - { series: 'rollcall_agent_instances{instance="a",service="web",status="passing"}', values: 1 0x40 }
      - { series: 'rollcall_agent_instances{instance="b",service="web",status="passing"}', values: 0x41 }
      - { series: 'rollcall_agent_instances{instance="a",service="db",status="passing"}', values: 1x41 }
      - { series: 'rollcall_agent_instances{instance="b",service="db",status="critical"}', values: 1x41 }
    alert_rule_test:
      - { eval_time: 0m, alertname: RollcallServiceDown }
      - eval_time: 5m
        alertname: RollcallServiceDown
        exp_alerts:
          - exp_labels: { severity: critical, service: web }
            exp_annotations:
              runbook: docs/runbooks/alerts.md#rollcallservicedown
              summary: web has no instance that passes its checks
              description: "Clients get no address for it. Run: rollcall explain web"
      - eval_time: 10m
        alertname: RollcallInstanceFailing
        exp_alerts:
          - exp_labels: { severity: warning, service: db, instance: b, status: critical }
            exp_annotations:
              runbook: docs/runbooks/alerts.md#rollcallinstancefailing
              summary: 1 instances of db fail on b
              description: "Run: rollcall explain db"
  - name: one core node is lost, and later the majority, beside an etcd that has the same trouble
    interval: 30s
    input_series:
      - { series: 'rollcall_build_info{instance="a"}', values: 1x30 }
      - { series: 'etcd_network_active_peers{instance="a",Remote="b"}', values: 1x10 0x20 }
      - { series: 'etcd_network_active_peers{instance="a",Remote="c"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{instance="a"}', values: 1x10 0x20 }
      - { series: 'etcd_network_active_peers{instance="etcd",Remote="x"}', values: 0x30 }
      - { series: 'etcd_server_has_leader{instance="etcd"}', values: 0x30 }
    promql_expr_test:
      - expr: count by (alertname, Remote) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="RollcallCoreNodeUnreachable", Remote="c"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RollcallCoreNodeUnreachable"}', value: 2 }
          - { labels: '{alertname="RollcallNoLeader"}', value: 1 }
  - name: the host with the only instance of a service has failed, so no agent reports the service
    interval: 30s
    input_series:
      - { series: 'rollcall_registry_services{instance="core",condition="down"}', values: 1x20 }
      - { series: 'rollcall_registry_services{instance="core",condition="ok"}', values: 7x20 }
      - { series: 'rollcall_registry_hosts{instance="core",state="failed"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RollcallHostsFailed"}', value: 1 }
          - { labels: '{alertname="RollcallServicesUnavailable"}', value: 1 }
  - name: services have callers and no instance, as a host and as a core node report it
    interval: 30s
    input_series:
      - { series: 'rollcall_service_without_instance{instance="a",service="db"}', values: 1x10 stale }
      - { series: 'rollcall_service_without_instance{instance="core",service=""}', values: _x11 1x10 }
    alert_rule_test:
      - eval_time: 3m
        alertname: RollcallServiceWithoutInstance
        exp_alerts:
          - exp_labels: { severity: critical, service: db }
            exp_annotations:
              runbook: docs/runbooks/alerts.md#rollcallservicewithoutinstance
              summary: db has callers, but no instance
              description: "Run: rollcall doctor. If it is gone on purpose, run: rollcall service retire NAME"
      - eval_time: 9m
        alertname: RollcallServiceWithoutInstance
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              runbook: docs/runbooks/alerts.md#rollcallservicewithoutinstance
              description: "Run: rollcall doctor. If it is gone on purpose, run: rollcall service retire NAME"
              summary: "A service has callers, but no instance"
  - name: Prometheus has no token
    interval: 1m
    input_series:
      - { series: 'rollcall_agent_instances{instance="a",service="(hidden)",status="passing"}', values: 3x20 }
      - { series: 'rollcall_agent_instances{instance="b",service="(hidden)",status="passing"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 16m
        alertname: RollcallServiceNamesHidden
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              runbook: docs/runbooks/alerts.md#rollcallservicenameshidden
              summary: The ACLs hide names of services from Prometheus
              description: RollcallServiceDown can miss a service. Give Prometheus a token that may read all services.
  - name: agent, DNS and proxy without the cluster
    interval: 30s
    input_series:
      - { series: 'rollcall_agent_has_lease{instance="a"}', values: 0x20 }
      - { series: 'rollcall_dns_registry_usable{instance="a"}', values: 0x20 }
      - { series: 'rollcall_proxy_endpoints_ready{instance="a"}', values: 0x20 }
      - { series: 'rollcall_registry_age_seconds{instance="a"}', values: 600+30x20 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="RollcallAgentNotRegistering"}', value: 1 }
          - { labels: '{alertname="RollcallDnsWithoutRegistry"}', value: 1 }
          - { labels: '{alertname="RollcallProxyWithoutCluster"}', value: 1 }
          - { labels: '{alertname="RollcallRegistryOld"}', value: 1 }
  - name: one datacenter is lost, and a service has gone to another one
    interval: 30s
    input_series:
      - { series: 'rollcall_datacenter_age_seconds{instance="a",datacenter="dc2"}', values: 0+30x20 }
      - { series: 'rollcall_datacenter_age_seconds{instance="a",datacenter="dc3"}', values: 0x20 }
      - { series: 'rollcall_service_failed_over{instance="a",service="web",datacenter="dc3"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname, datacenter) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="RollcallDatacenterLost", datacenter="dc2"}', value: 1 }
          - { labels: '{alertname="RollcallServiceFailedOver", datacenter="dc3"}', value: 1 }
  - name: counters that grow too fast, and one that does not
    interval: 30s
    input_series:
      - { series: 'rollcall_agent_late_probes_total{instance="a"}', values: 0+30x60 }
      - { series: 'rollcall_agent_late_probes_total{instance="b"}', values: 0+1x60 }
      - { series: 'rollcall_dns_responses_total{instance="a",rcode="noerror"}', values: 0+90x60 }
      - { series: 'rollcall_dns_responses_total{instance="a",rcode="servfail"}', values: 0+10x60 }
      - { series: 'rollcall_proxy_service_failures_total{instance="a",service="web"}', values: 0+30x60 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RollcallChecksLate", instance="a"}', value: 1 }
          - { labels: '{alertname="RollcallDnsFailures", instance="a"}', value: 1 }
          - { labels: '{alertname="RollcallRouteFailing", instance="a"}', value: 1 }
  - name: one sync changes its leader, all copies of another are gone, and a third has trouble
    interval: 1m
    input_series:
      - { series: 'rollcall_sync_is_leader{instance="a",sync="east"}', values: 1x4 stale }
      - { series: 'rollcall_sync_is_leader{instance="b",sync="east"}', values: 0x4 1x20 }
      - { series: 'rollcall_sync_is_leader{instance="c",sync="west"}', values: 1x4 stale }
      - { series: 'rollcall_sync_is_leader{instance="d",sync="north"}', values: 1x25 }
      - { series: 'rollcall_sync_source_failing{instance="d",sync="north"}', values: 1x25 }
      - { series: 'rollcall_sync_problems{instance="d",sync="north"}', values: 2x25 }
    promql_expr_test:
      - expr: count by (alertname, sync) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RollcallSyncGone", sync="west"}', value: 1 }
          - { labels: '{alertname="RollcallSyncWithoutSource", sync="north"}', value: 1 }
          - { labels: '{alertname="RollcallSyncProblems", sync="north"}', value: 1 }
  - name: certificates with 13 and 15 days left of a year, and with 19 and 28 percent of ten days
    interval: 1m
    input_series:
      - { series: 'rollcall_certificate_start_timestamp_seconds{file="a"}', values: -30412800x10 }
      - { series: 'rollcall_certificate_expiry_timestamp_seconds{file="a"}', values: 1123200x10 }
      - { series: 'rollcall_certificate_start_timestamp_seconds{file="b"}', values: -30240000x10 }
      - { series: 'rollcall_certificate_expiry_timestamp_seconds{file="b"}', values: 1296000x10 }
      - { series: 'rollcall_certificate_start_timestamp_seconds{file="c"}', values: -699840x10 }
      - { series: 'rollcall_certificate_expiry_timestamp_seconds{file="c"}', values: 164160x10 }
      - { series: 'rollcall_certificate_start_timestamp_seconds{file="d"}', values: -622080x10 }
      - { series: 'rollcall_certificate_expiry_timestamp_seconds{file="d"}', values: 241920x10 }
    promql_expr_test:
      - expr: count by (alertname, file) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RollcallCertificateExpiring", file="a"}', value: 1 }
          - { labels: '{alertname="RollcallCertificateExpiring", file="c"}', value: 1 }
  - name: a limit that stays almost used up, whoever holds the most
    interval: 1m
    input_series:
      - { series: 'rollcall_limit_used_ratio{limit="leases",holder="user a"}', values: 0.9x3 stale }
      - { series: 'rollcall_limit_used_ratio{limit="leases",holder="user b"}', values: _x4 1x6 }
      - { series: 'rollcall_limit_used_ratio{limit="waits"}', values: 0.7x10 }
    promql_expr_test:
      - expr: count by (alertname, limit) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="RollcallLimitAlmostReached", limit="leases"}', value: 1 }
  - name: a task that has not worked for five minutes, whatever its errors were
    interval: 1m
    input_series:
      - { series: 'rollcall_task_failing_seconds{task="confirm drains",error="UNAVAILABLE"}', values: 0+60x3 stale }
      - {
          series: 'rollcall_task_failing_seconds{task="confirm drains",error="PERMISSION_DENIED"}',
          values: _x4 240+60x6,
        }
      - { series: 'rollcall_task_failing_seconds{task="save the ACLs",error="ENOSPC"}', values: 30x10 }
      - {
          series: 'rollcall_task_failing_seconds{task="listen on every address",error="ADDRESS_MISSING"}',
          values: 900x10,
        }
      - { series: 'rollcall_task_failing_seconds{task="write the journal"}', values: 0x10 }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: [] }
      - expr: count by (alertname, task) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="RollcallTaskFailing", task="confirm drains"}', value: 1 }
