# Alerts for services, checks, DNS and proxy routes. The core nodes have etcd's metrics, so etcd's
# own alerts cover them. Test: promtool test rules rollcall.rules.test.yml
groups:
  - name: rollcall
    rules:
      - alert: RollcallServiceDown
        expr: sum by (service) (rollcall_agent_instances{status="passing"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.service }} has no instance that passes its checks"
          description: "Clients get no address for it. Run: rollcall explain {{ $labels.service }}"
      - alert: RollcallInstanceFailing
        expr: rollcall_agent_instances{status="critical"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} instances of {{ $labels.service }} fail on {{ $labels.instance }}"
          description: "Run: rollcall explain {{ $labels.service }}"
      - alert: RollcallAgentNotRegistering
        expr: rollcall_agent_has_lease == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The agent {{ $labels.instance }} has no lease"
          description: "Its services leave the registry. See its log, and: rollcall doctor"
      - alert: RollcallChecksLate
        expr: rate(rollcall_agent_late_probes_total[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Checks of the agent {{ $labels.instance }} start late"
          description: "The host is overloaded, or many checks wait for hosts that do not answer."
      - alert: RollcallDnsWithoutRegistry
        expr: rollcall_dns_registry_usable == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The DNS responder {{ $labels.instance }} cannot answer"
          description: "It has not read the registry, or its copy is older than --stale-for."
      - alert: RollcallRegistryOld
        expr: rollcall_registry_age_seconds > 600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} answers from a registry that is {{ $value | humanizeDuration }} old"
          description: "It does not reach the cluster. The answers end with --stale-for."
      - alert: RollcallDatacenterLost
        expr: max by (datacenter) (rollcall_datacenter_age_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "a host has not read {{ $labels.datacenter }} for {{ $value | humanizeDuration }}"
          description: "Its services are answered from their last known state. Run: rollcall doctor"
      - alert: RollcallServiceFailedOver
        expr: max by (service, datacenter) (rollcall_service_failed_over) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.service }} is answered from {{ $labels.datacenter }}"
          description: "Run: rollcall explain {{ $labels.service }}"
      - alert: RollcallDnsFailures
        expr: |
          sum by (instance) (rate(rollcall_dns_responses_total{rcode="servfail"}[5m]))
            / sum by (instance) (rate(rollcall_dns_responses_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.instance }} are SERVFAIL"
      - alert: RollcallProxyWithoutCluster
        expr: rollcall_proxy_endpoints_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The proxy {{ $labels.instance }} reaches no core node"
      - alert: RollcallRouteFailing
        expr: rate(rollcall_proxy_service_failures_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The proxy {{ $labels.instance }} fails to reach instances of {{ $labels.service }}"
          description: "GET /proxy/status lists the recent failures and their causes."
