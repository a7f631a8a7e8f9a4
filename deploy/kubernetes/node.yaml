# `rollcall host` on every Kubernetes node, in the node's own network. Its agent registers what runs
# on the node, and its DNS responder answers for the whole cluster through the service rollcall-dns.
# It uses the node's ports 8500, 8600 and 8601.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-dns
  labels: { app.kubernetes.io/name: rollcall-node }
spec:
  selector: { app.kubernetes.io/name: rollcall-node }
  ports:
    - { name: dns, port: 53, targetPort: dns, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rollcall-node
  labels: { app.kubernetes.io/name: rollcall-node }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall-node }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall-node }
    spec:
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # Kubernetes creates the directory as root.
        - name: owner
          image: rollcall:0.3.0
          command: [/usr/lib/rollcall/bin/node, -e]
          args: ["fs.chownSync('/var/lib/rollcall', 10001, 10001)"]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
      containers:
        - name: host
          image: rollcall:0.3.0
          args: [host]
          env:
            - name: ROLLCALL_ENDPOINTS
              value: http://rollcall:2379
            - name: HOST_IP
              valueFrom:
                fieldRef: { fieldPath: status.hostIP }
            - name: ROLLCALL_HOST_NODE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
            - name: ROLLCALL_HOST_ADVERTISE
              value: $(HOST_IP)
            - name: ROLLCALL_HOST_DATA_DIR
              value: /var/lib/rollcall/agent
            # Pods reach the API here, but need a token. Without one, it answers this node only.
            - name: ROLLCALL_HOST_HTTP_ADDR
              value: 0.0.0.0:8500
            - name: ROLLCALL_HOST_HTTP_TOKEN
              valueFrom:
                secretKeyRef: { name: rollcall-agent, key: token, optional: true }
            # With 0.0.0.0, answers to pods on this node would have the wrong sender.
            - name: ROLLCALL_HOST_DNS_LISTEN
              value: $(HOST_IP):8600
            - name: ROLLCALL_HOST_DNS_LISTEN_METRICS_URLS
              value: http://0.0.0.0:8601
            # Pods cannot reach a proxy on the node's loopback. They use the service rollcall.
            - name: ROLLCALL_HOST_PROXY
              value: "false"
          ports:
            - { name: agent, containerPort: 8500 }
            - { name: dns, containerPort: 8600, protocol: UDP }
            - { name: dns-tcp, containerPort: 8600, protocol: TCP }
            - { name: dns-metrics, containerPort: 8601 }
          livenessProbe:
            httpGet: { path: /livez, port: agent }
            timeoutSeconds: 5
          # The responder's check, not the agent's: it passes once the registry has been read, and
          # also while the core nodes are away later, when DNS must go on answering.
          readinessProbe:
            httpGet: { path: /readyz, port: dns-metrics }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 70m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
      volumes:
        # On the node, so that registrations and the copy of the registry survive an update of
        # this DaemonSet.
        - name: data
          hostPath: { path: /var/lib/rollcall-node, type: DirectoryOrCreate }
