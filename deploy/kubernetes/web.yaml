# An example: three pods of a web server, registered as the service web. An agent in each pod
# registers it with the address of the pod, checks it, and deregisters it before it stops.
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-service
data:
  # docs/registration.md lists the keys.
  web.yaml: |
    service: web
    port: 8080
    checks:
      - http: /hostname
        interval: 5s
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  # Time to register and pass the checks, before Kubernetes stops the next old pod.
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: web }
  template:
    metadata:
      labels: { app.kubernetes.io/name: web }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: web
          image: busybox:1.36
          command: [httpd, -f, -p, "8080", -h, /etc]
          lifecycle:
            # The agent deregisters at once, but clients keep DNS answers for 5 s.
            preStop:
              sleep: { seconds: 7 }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
        - name: agent
          image: rollcall:0.3.0
          args: [agent, --config-dir=/etc/rollcall/services]
          env:
            # The namespace of core.yaml.
            - name: ROLLCALL_ENDPOINTS
              value: http://rollcall.rollcall:2379
          resources:
            requests: { cpu: 10m, memory: 96Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: services, mountPath: /etc/rollcall/services }
      volumes:
        - name: services
          configMap: { name: web-service }
