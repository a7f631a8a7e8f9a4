# Three core nodes with TLS and users, and the Job that creates their secrets.
# Generated from deploy/helm/rollcall by `npm run generate`. docs/guides/kubernetes.md is the guide.
---
# Creates the CA and the join tokens as Secrets, and never replaces one. The other pods wait for them.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-secrets
  labels: { app.kubernetes.io/name: rollcall-secrets, app.kubernetes.io/instance: "rollcall" }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-secrets
  labels: { app.kubernetes.io/name: rollcall-secrets, app.kubernetes.io/instance: "rollcall" }
rules:
  # Kubernetes cannot limit this verb to names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [rollcall-core, rollcall-host, rollcall-sync]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-secrets
  labels: { app.kubernetes.io/name: rollcall-secrets, app.kubernetes.io/instance: "rollcall" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: rollcall-secrets }
subjects:
  - { kind: ServiceAccount, name: rollcall-secrets }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rollcall-secrets-38389e9d
  labels: { app.kubernetes.io/name: rollcall-secrets-38389e9d, app.kubernetes.io/instance: "rollcall" }
spec:
  backoffLimit: 10
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall-secrets, app.kubernetes.io/instance: "rollcall" }
    spec:
      serviceAccountName: rollcall-secrets
      restartPolicy: Never
      # The variables of a Service would look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: job
          args:
            - join-token
            - prepare
            - --sync=kubernetes
            - --kubernetes-secrets=$(NAMESPACE)/rollcall
            - rollcall.$(NAMESPACE).svc
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
          image: "rollcall:0.8.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests:
              cpu: 10m
              memory: 96Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
---
apiVersion: v1
kind: Service
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
spec:
  selector: { app.kubernetes.io/name: rollcall }
  ports:
    - { name: client, port: 2379 }
---
# Gives each core node a name that outlasts its address. They must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-peers
  labels: { app.kubernetes.io/name: rollcall-peers, app.kubernetes.io/instance: "rollcall" }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rollcall }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall }
---
# Pod 0 founds the cluster when all others say that they have no data. Every other pod without data joins.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
spec:
  serviceName: rollcall-peers
  replicas: 3
  # All pods start together: none is ready before a majority is there.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
    spec:
      automountServiceAccountToken: false
      # The variables of a Service would look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: rollcall }
      containers:
        - name: server
          args: [server]
          env:
            - name: POD
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: ROLLCALL_ADDRESS
              value: "$(POD).rollcall-peers.$(NAMESPACE).svc"
            - name: ROLLCALL_CERT_NAMES
              value: "rollcall,rollcall.$(NAMESPACE),rollcall.$(NAMESPACE).svc,rollcall.$(NAMESPACE).svc.cluster.local,$(POD).rollcall-peers.$(NAMESPACE).svc.cluster.local"
            - name: ROLLCALL_CORE_NODES
              value: "rollcall-0.rollcall-peers.$(NAMESPACE).svc,rollcall-1.rollcall-peers.$(NAMESPACE).svc,rollcall-2.rollcall-peers.$(NAMESPACE).svc"
            - name: ROLLCALL_DATA_DIR
              value: "/var/lib/rollcall/server"
            - name: ROLLCALL_INIT
              value: "true"
            - name: ROLLCALL_INIT_DIR
              value: "/etc/rollcall/secrets"
            - name: ROLLCALL_LISTEN_CLIENT_URLS
              value: "https://0.0.0.0:2379"
            - name: ROLLCALL_LISTEN_METRICS_URLS
              value: "http://0.0.0.0:2381"
            - name: ROLLCALL_LISTEN_PEER_URLS
              value: "https://0.0.0.0:2380"
            - name: ROLLCALL_NAME
              value: "$(POD)"
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # It fails while the pod waits for the others.
          startupProbe:
            httpGet: { path: /livez, port: client, scheme: HTTPS }
            failureThreshold: 300
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: client, scheme: HTTPS }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: client, scheme: HTTPS }
            timeoutSeconds: 5
          image: "rollcall:0.8.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
            - { name: secrets, mountPath: /etc/rollcall/secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secrets
          secret: { secretName: "rollcall-core", defaultMode: 288 } # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: rollcall, app.kubernetes.io/instance: "rollcall" }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2380 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: rollcall }
    - ports: [{ port: 2379 }]
    - ports: [{ port: 2381 }]
      from:
        - namespaceSelector: {}
