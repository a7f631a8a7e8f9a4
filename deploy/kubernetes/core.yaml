# Three core nodes, reached as http://rollcall:2379 within the namespace. README.md says what to
# change and how to install them.
apiVersion: v1
kind: Service
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall }
spec:
  selector: { app.kubernetes.io/name: rollcall }
  ports:
    - { name: client, port: 2379 }
---
# Gives each node a name of its own, which clients in all namespaces can resolve, such as
# rollcall-0.rollcall-peers.default.svc. The nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: rollcall-peers
  labels: { app.kubernetes.io/name: rollcall }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rollcall }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rollcall
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rollcall
  labels: { app.kubernetes.io/name: rollcall }
spec:
  serviceName: rollcall-peers
  replicas: 3
  # All nodes start together: none is ready before a majority is there.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: rollcall }
  template:
    metadata:
      labels: { app.kubernetes.io/name: rollcall }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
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
          image: rollcall:0.3.0
          args: [server]
          env:
            - name: ROLLCALL_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: ROLLCALL_DATA_DIR
              value: /var/lib/rollcall/server
            - name: ROLLCALL_LISTEN_CLIENT_URLS
              value: http://0.0.0.0:2379
            - name: ROLLCALL_ADVERTISE_CLIENT_URLS
              value: http://$(ROLLCALL_NAME).rollcall-peers.$(NAMESPACE).svc:2379
            - name: ROLLCALL_LISTEN_PEER_URLS
              value: http://0.0.0.0:2380
            - name: ROLLCALL_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ROLLCALL_NAME).rollcall-peers.$(NAMESPACE).svc:2380
            - name: ROLLCALL_INITIAL_CLUSTER
              value: >-
                rollcall-0=http://rollcall-0.rollcall-peers.$(NAMESPACE).svc:2380,
                rollcall-1=http://rollcall-1.rollcall-peers.$(NAMESPACE).svc:2380,
                rollcall-2=http://rollcall-2.rollcall-peers.$(NAMESPACE).svc:2380
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
          startupProbe:
            httpGet: { path: /livez, port: client }
            failureThreshold: 60
            periodSeconds: 2
          livenessProbe:
            httpGet: { path: /livez, port: client }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: client }
            timeoutSeconds: 5
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
