# Agent and DNS responder on every Kubernetes node.
# Generated from deploy/helm/rollcall by `npm run generate`. docs/guides/kubernetes.md is the guide.
---
apiVersion: v1
kind: Service
metadata:
  name: rollcall-dns
  labels: { app.kubernetes.io/name: rollcall-dns, app.kubernetes.io/instance: "rollcall" }
spec:
  selector: { app.kubernetes.io/name: rollcall-node }
  # Names, because a client-side patch can change only the first of two entries with the same port.
  ports:
    - { name: dns, port: 53, targetPort: dns, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP }
---
# `rollcall host` on every Kubernetes node, in the node's own network.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rollcall-node
  labels: { app.kubernetes.io/name: rollcall-node, app.kubernetes.io/instance: "rollcall" }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall-node, app.kubernetes.io/instance: "rollcall" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall-node, app.kubernetes.io/instance: "rollcall" }
    spec:
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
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
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
      - operator: Exists
      initContainers:
        # Kubernetes creates the directory as root.
        - name: owner
          image: "rollcall:0.8.0"
          imagePullPolicy: IfNotPresent
          command: [node, -e]
          args: ["fs.chownSync('/var/lib/rollcall', 10001, 10001)"]
          resources:
            requests:
              cpu: 70m
              memory: 128Mi
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
      containers:
        # The name changes with the DNS port, so that a client-side patch replaces the whole container.
        # Such a patch merges ports by their number, and would drop dns-tcp.
        - name: host
          args: [host]
          env:
            - name: HOST_IP
              valueFrom:
                fieldRef: { fieldPath: status.hostIP }
            - name: NODE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
            # Pods need this token for the agent's API. Without one, it answers only on the node's loopback.
            - name: ROLLCALL_HOST_HTTP_TOKEN
              valueFrom:
                secretKeyRef: { name: rollcall-agent, key: token, optional: true }
            - name: ROLLCALL_HOST_ADVERTISE
              value: "$(HOST_IP)"
            - name: ROLLCALL_HOST_DATA_DIR
              value: "/var/lib/rollcall/agent"
            - name: ROLLCALL_HOST_DNS_LISTEN
              value: "$(HOST_IP):8600"
            - name: ROLLCALL_HOST_DNS_LISTEN_METRICS_URLS
              value: "http://0.0.0.0:8601"
            - name: ROLLCALL_HOST_DOMAIN
              value: "rollcall.internal"
            - name: ROLLCALL_HOST_HTTP_ADDR
              value: "0.0.0.0:8500"
            - name: ROLLCALL_HOST_JOIN_FILE
              value: "/etc/rollcall/join/token"
            - name: ROLLCALL_HOST_NODE
              value: "$(NODE)"
            - name: ROLLCALL_HOST_PROXY
              value: "false"
          ports:
            - { name: agent, containerPort: 8500 }
            - { name: dns, containerPort: 8600, protocol: UDP }
            - { name: dns-tcp, containerPort: 8600, protocol: TCP }
            - { name: dns-metrics, containerPort: 8601 }
          # At its first start, the host listens only after it has joined.
          startupProbe:
            httpGet: { path: /livez, port: agent }
            failureThreshold: 180
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: agent }
            timeoutSeconds: 5
          # The responder's check, not the agent's: it passes once the registry has been read, and
          # also while the core nodes are away later, when DNS must go on answering.
          readinessProbe:
            httpGet: { path: /readyz, port: dns-metrics }
            timeoutSeconds: 5
          image: "rollcall:0.8.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests:
              cpu: 70m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
            - { name: join, mountPath: /etc/rollcall/join, readOnly: true }
      volumes:
        # On the node, so that the host's key, its registrations and its copy of the registry outlast the pod.
        - name: data
          hostPath: { path: "/var/lib/rollcall-node", type: DirectoryOrCreate }
        - name: join
          secret:
            secretName: "rollcall-host"
            items: [{ key: token, path: token }]
            defaultMode: 288 # 0440
