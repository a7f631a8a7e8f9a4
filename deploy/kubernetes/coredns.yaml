# Makes CoreDNS forward rollcall.internal to the hosts in the namespace rollcall. Apply it without -n.
# Generated from deploy/helm/rollcall by `npm run generate`. docs/guides/kubernetes.md is the guide.
---
# Reads the address of the responders' Service, and writes it into the configuration of CoreDNS.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rollcall-coredns
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall-coredns
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
rules:
  - apiGroups: [""]
    resources: [services]
    resourceNames: [rollcall-dns]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rollcall.rollcall.coredns
  namespace: "kube-system"
  labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: ["coredns", "coredns-custom"]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall-coredns
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: rollcall-coredns }
subjects:
  - { kind: ServiceAccount, name: rollcall-coredns }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rollcall.rollcall.coredns
  namespace: "kube-system"
  labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: rollcall.rollcall.coredns }
subjects:
  - { kind: ServiceAccount, name: rollcall-coredns, namespace: "rollcall" }
---
apiVersion: batch/v1
kind: Job
metadata:
  name: rollcall-coredns-acb6da10
  namespace: "rollcall"
  labels: { app.kubernetes.io/name: rollcall-coredns-acb6da10, app.kubernetes.io/instance: "rollcall" }
spec:
  backoffLimit: 10
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall-coredns, app.kubernetes.io/instance: "rollcall" }
    spec:
      serviceAccountName: rollcall-coredns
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
            - coredns
            - add
            - --domain=rollcall.internal
            - --config-map=kube-system/coredns
            - $(NAMESPACE)/rollcall-dns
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
