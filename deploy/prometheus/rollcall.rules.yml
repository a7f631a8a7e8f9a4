# Alerts for services, hosts, core nodes, checks, DNS, proxy routes, syncs, certificates, backups and releases.
# The core nodes have etcd's metrics, so etcd's own alerts can watch their disks and latency.
# Test: promtool test rules *.test.yml
groups:
  - name: rollcall
    rules:
      - alert: RollcallServiceDown
        expr: sum by (service) (rollcall_agent_instances{status="passing"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallservicedown
          summary: "{{ $labels.service }} has no instance that passes its checks"
          description: "Clients get no address for it. Run: rollcall explain {{ $labels.service }}"
      # Only the keeper has this metric. On a core node, it has no name of a service.
      - alert: RollcallServiceWithoutInstance
        expr: max by (service) (rollcall_service_without_instance) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallservicewithoutinstance
          summary: '{{ or $labels.service "A service" }} has callers, but no instance'
          description: "Run: rollcall doctor. If it is gone on purpose, run: rollcall service retire NAME"
      # The agents of failed hosts report nothing, and those of drained instances report no failure.
      - alert: RollcallServicesUnavailable
        expr: |
          sum(max by (condition) (rollcall_registry_services{condition=~"down|paused"})) > 0
          unless on () ALERTS{alertname=~"RollcallServiceDown|RollcallServiceWithoutInstance"}
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallservicesunavailable
          summary: "Services without an available instance: {{ $value }}"
          description: "Run: rollcall status"
      - alert: RollcallHostsFailed
        expr: max(rollcall_registry_hosts{state="failed"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallhostsfailed
          summary: "Hosts that have failed: {{ $value }}"
          description: "Run: rollcall status. If a host is gone for good, run: rollcall node forget NAME"
      # The other core nodes report it. The build leaves out an etcd that the same Prometheus scrapes.
      - alert: RollcallCoreNodeUnreachable
        expr: count by (Remote) (etcd_network_active_peers == 0 and on (job, instance) rollcall_build_info)
        for: 3m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallcorenodeunreachable
          summary: "The core node with the id {{ $labels.Remote }} cannot be reached"
          description: "The cluster can bear one failure less. Run: rollcall status"
      - alert: RollcallNoLeader
        expr: etcd_server_has_leader == 0 and on (job, instance) rollcall_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallnoleader
          summary: "The core node {{ $labels.instance }} has no leader"
          description: "It cannot reach a majority of the core nodes. Run: rollcall status"
      - alert: RollcallServiceNamesHidden
        expr: count(rollcall_agent_instances{service="(hidden)"}) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallservicenameshidden
          summary: "The ACLs hide names of services from Prometheus"
          description: "RollcallServiceDown can miss a service. Give Prometheus a token that may read all services."
      - alert: RollcallInstanceFailing
        expr: rollcall_agent_instances{status="critical"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallinstancefailing
          summary: "{{ $value }} instances of {{ $labels.service }} fail on {{ $labels.instance }}"
          description: "Run: rollcall explain {{ $labels.service }}"
      - alert: RollcallAgentNotRegistering
        expr: rollcall_agent_has_lease == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallagentnotregistering
          summary: "The agent {{ $labels.instance }} has no lease"
          description: "Its services leave the registry. See its log, and: rollcall doctor"
      - alert: RollcallChecksLate
        expr: rate(rollcall_agent_late_probes_total[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallcheckslate
          summary: "Checks of the agent {{ $labels.instance }} start late"
          description: "The host is overloaded, or many checks wait for hosts that do not answer."
      - alert: RollcallDnsWithoutRegistry
        expr: rollcall_dns_registry_usable == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcalldnswithoutregistry
          summary: "The DNS responder {{ $labels.instance }} cannot answer"
          description: "It has not read the registry, or its copy is older than --stale-for."
      - alert: RollcallRegistryOld
        expr: rollcall_registry_age_seconds > 600
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallregistryold
          summary: "{{ $labels.instance }} answers from a registry that is {{ $value | humanizeDuration }} old"
          description: "It does not reach the cluster. The answers end with --stale-for."
      - alert: RollcallDatacenterLost
        expr: max by (datacenter) (rollcall_datacenter_age_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcalldatacenterlost
          summary: "a host has not read {{ $labels.datacenter }} for {{ $value | humanizeDuration }}"
          description: "Its services are served from their last known state. Run: rollcall doctor"
      - alert: RollcallServiceFailedOver
        expr: max by (service, datacenter) (rollcall_service_failed_over) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallservicefailedover
          summary: "{{ $labels.service }} is served from {{ $labels.datacenter }}"
          description: "Run: rollcall explain {{ $labels.service }}"
      - alert: RollcallDnsFailures
        expr: |
          sum by (instance) (rate(rollcall_dns_responses_total{rcode="servfail"}[5m]))
            / sum by (instance) (rate(rollcall_dns_responses_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcalldnsfailures
          summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.instance }} are SERVFAIL"
      - alert: RollcallProxyWithoutCluster
        expr: rollcall_proxy_endpoints_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallproxywithoutcluster
          summary: "The proxy {{ $labels.instance }} reaches no core node"
      - alert: RollcallRouteFailing
        expr: rate(rollcall_proxy_service_failures_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallroutefailing
          summary: "The proxy {{ $labels.instance }} fails to reach instances of {{ $labels.service }}"
          description: "GET /proxy/status lists the recent failures and their causes."
      # Only a process that runs has metrics, so this compares with the last six hours.
      - alert: RollcallSyncGone
        expr: |
          count by (sync) (max_over_time(rollcall_sync_is_leader[6h]))
            unless on (sync) rollcall_sync_is_leader == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallsyncgone
          summary: "No replica of the sync {{ $labels.sync }} is working"
          description: "Its instances are not updated, and leave after --keep-for. Run: rollcall doctor"
      - alert: RollcallSyncWithoutSource
        expr: rollcall_sync_source_failing == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallsyncwithoutsource
          summary: "The replica {{ $labels.instance }} of the sync {{ $labels.sync }} cannot use its source"
          description: "Unless another replica can, its instances are not updated. See its log, and: rollcall doctor"
      - alert: RollcallSyncProblems
        expr: rollcall_sync_problems > 0 or rate(rollcall_sync_write_failures_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallsyncproblems
          summary: "The sync {{ $labels.sync }} cannot register everything as it was asked to"
          description: "Run: rollcall doctor"
      # The label `error` changes with the error, so the value measures the time, and not `for`.
      - alert: RollcallTaskFailing
        # The bridge of a container engine may be missing for as long as no container runs.
        expr: max without (error) (rollcall_task_failing_seconds{error!="ADDRESS_MISSING"}) > 300
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcalltaskfailing
          summary: "{{ $labels.instance }} has been unable to {{ $labels.task }} for {{ $value | humanizeDuration }}"
          description: "It recovers by itself once the cause is gone. See its log, and: rollcall doctor"
      - alert: RollcallLimitAlmostReached
        expr: max without (holder) (rollcall_limit_used_ratio) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcalllimitalmostreached
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }}"
          description: "The client that holds the most is refused first. To see which one that is, run: rollcall doctor"
      # Less than 14 days and less than a fifth of its life are left. A certificate that renews
      # itself does so earlier.
      - alert: RollcallCertificateExpiring
        expr: |
          rollcall_certificate_expiry_timestamp_seconds - time() < clamp_max(
            (rollcall_certificate_expiry_timestamp_seconds - rollcall_certificate_start_timestamp_seconds) / 5,
            14 * 86400)
        for: 5m
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallcertificateexpiring
          summary: "{{ $labels.file }} on {{ $labels.instance }} expires soon, or has expired"
          description: "Renew it, or see in the log why it does not renew itself. Run: rollcall doctor"
      - alert: RollcallBackupOld
        expr: time() - max by (job) (rollcall_last_backup_timestamp_seconds) > 2 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallbackupold
          summary: "Nobody has taken a backup for two days"
          description: "With authentication, a backup needs a user. See: journalctl -u rollcall-backup"
      - alert: RollcallReleasesMixed
        expr: count(count by (version) (rollcall_build_info)) > 1
        for: 1d
        labels: { severity: warning }
        annotations:
          runbook: docs/runbooks/alerts.md#rollcallreleasesmixed
          summary: "{{ $value }} releases of Rollcall have been in use for a day"
          description: "Finish the upgrade. Run: rollcall version --cluster"
