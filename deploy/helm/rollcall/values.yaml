# docs/reference/kubernetes.md explains these values, and values.schema.json checks them.

image:
  repository: rollcall
  # By default, the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The domain of the service names.
domain: rollcall.internal
# Further domains with the same names, such as consul.
extraDomains: []
# The domain of Kubernetes' own names, for the certificates of the core nodes.
clusterDomain: cluster.local
# Listen on IPv6 too. Set it if pods or nodes have IPv6 as their first address.
ipv6: false
# True: the platform chooses the user and group ids of all pods, as OpenShift does. False: they are 10001.
platformUser: false

core:
  # False: hosts and the sync join a cluster outside Kubernetes, with the tokens in their existingSecret.
  enabled: true
  # Remove the members before you lower it.
  replicas: 3
  # A Secret with the files of "rollcall join-token prepare". By default, a Job creates all Secrets.
  existingSecret: ""
  storage:
    size: 8Gi
    # By default, the default storage class.
    className: ""
  # A Service for machines outside Kubernetes.
  outside:
    enabled: false
    type: LoadBalancer
    # The names and addresses at which these machines reach it, for the certificates.
    names: []
    # 0 lets Kubernetes choose.
    nodePort: 0
    annotations: {}
  # Further variables, by name. docs/reference/settings.md lists them.
  env: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  tolerations: []
  nodeSelector: {}
  # By default, core nodes prefer different Kubernetes nodes.
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}

# Agent and DNS responder on every Kubernetes node, in the node's own network.
host:
  enabled: true
  # A Secret whose key "token" has a join token.
  existingSecret: ""
  # A Secret whose key "token" has the default ACL token. Pods need it for DNS once ACLs are enabled.
  aclTokenSecret: ""
  # For the Prometheus Operator.
  podMonitor:
    enabled: false
    # A Secret whose key "token" has an ACL token that may read services. Without it, metrics name no service under ACLs.
    tokenSecret: ""
    # Those by which your Prometheus selects its monitors.
    labels: {}
  ports: { agent: 8500, dns: 8600, metrics: 8601 }
  # A directory on each node. By default /var/lib/NAME-node, where NAME is that of the StatefulSet.
  dataDir: ""
  # The address of the Service NAME-dns. By default, Kubernetes chooses it.
  dnsClusterIP: ""
  env: {}
  resources:
    requests: { cpu: 70m, memory: 128Mi }
  tolerations:
    - operator: Exists
  nodeSelector: { kubernetes.io/os: linux }
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}

# Registers the Services of Kubernetes. Most values are flags of "rollcall sync kubernetes".
sync:
  enabled: true
  replicas: 2
  # Its token is bound to this name, so choose it at the first install.
  clusterName: kubernetes
  # A Secret whose key "token" has a token of "rollcall join-token create --sync NAME".
  existingSecret: ""
  all: false
  namespaces: []
  # With these, the sync gets a Role in each instead of a ClusterRole for Services.
  onlyNamespaces: []
  excludeNamespaces: []
  # Whether it may read the nodes, which it needs for node ports. Only onlyNamespaces can do without.
  readNodes: true
  podAddresses: false
  nodeAddress: external
  keepFor: 1h
  env: {}
  resources:
    requests: { cpu: 20m, memory: 128Mi }
  tolerations: []
  nodeSelector: {}
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}

coredns:
  # A Job makes CoreDNS forward the domain to the hosts. It changes a ConfigMap outside the release.
  forward: false
  namespace: kube-system
  configMap: coredns

# For the Jobs that create the Secrets and change CoreDNS.
jobs:
  resources:
    requests: { cpu: 10m, memory: 96Mi }
  tolerations: []
  nodeSelector: {}
  affinity: {}
  priorityClassName: ""
  podAnnotations: {}

networkPolicy:
  enabled: true
  # Who may reach port 2379, as the "from" of a NetworkPolicy. By default everybody, because clients
  # need a certificate. Hosts have the addresses of their nodes, so list these as an ipBlock.
  clients: []
  # Who may read the metrics of core nodes and the sync.
  metrics:
    - namespaceSelector: {}
