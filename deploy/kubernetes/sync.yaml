# Registers annotated Services. For the namespace rollcall.
# Generated from deploy/helm/rollcall by `npm run generate`. docs/guides/kubernetes.md is the guide.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-sync
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rollcall.rollcall.sync
  labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # Its id tells this cluster from another one with the same name.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rollcall.rollcall.sync
  labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall.rollcall.sync }
subjects:
  - { kind: ServiceAccount, name: rollcall-sync, namespace: "rollcall" }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rollcall-sync
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 8602 }]
      from:
        - namespaceSelector: {}
---
# The copies elect one that writes. The others are ready too.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rollcall-sync
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall-sync, app.kubernetes.io/instance: "rollcall" }
    spec:
      serviceAccountName: rollcall-sync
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
                  matchLabels: { app.kubernetes.io/name: rollcall-sync }
      containers:
        - name: sync
          args: [sync, kubernetes]
          env:
            - name: ROLLCALL_SYNC_ALL
              value: "false"
            - name: ROLLCALL_SYNC_CLUSTER_NAME
              value: "kubernetes"
            - name: ROLLCALL_SYNC_JOIN_FILE
              value: "/etc/rollcall/join/token"
            - name: ROLLCALL_SYNC_KEEP_FOR
              value: "1h"
            - name: ROLLCALL_SYNC_LISTEN_METRICS_URLS
              value: "http://0.0.0.0:8602"
            - name: ROLLCALL_SYNC_NODE_ADDRESS
              value: "external"
            - name: ROLLCALL_SYNC_POD_ADDRESSES
              value: "false"
          ports:
            - { name: metrics, containerPort: 8602 }
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            failureThreshold: 60
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            timeoutSeconds: 5
          image: "rollcall:0.8.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests:
              cpu: 20m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: join, mountPath: /etc/rollcall/join, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: join
          secret:
            secretName: "rollcall-sync"
            items: [{ key: token, path: token }]
            defaultMode: 288 # 0440
        - name: tmp
          emptyDir: {}
