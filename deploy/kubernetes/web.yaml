# An example: three pods of a web server. The sync registers them as the service web, because their
# Service has the annotation. docs/guides/kubernetes.md is the guide.
apiVersion: v1
kind: Service
metadata:
  name: web
  annotations:
    rollcall/sync: "true"
    rollcall/name: web
spec:
  selector: { app.kubernetes.io/name: web }
  ports:
    - { name: http, port: 8080 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/name: web }
  template:
    metadata:
      labels: { app.kubernetes.io/name: web }
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: web
          image: busybox:1.36
          command: [httpd, -f, -p, "8080", -h, /etc]
          readinessProbe:
            httpGet: { path: /hostname, port: 8080 }
          lifecycle:
            # A pod that terminates leaves the answers at once, but clients keep them for 5 s.
            preStop:
              sleep: { seconds: 7 }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
