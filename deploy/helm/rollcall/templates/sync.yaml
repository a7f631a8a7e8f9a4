{{- if .Values.sync.enabled }}
{{- $sync := .Values.sync }}
{{- $name := print (include "rollcall.name" .) "-sync" }}
{{- $env := dict
  "ROLLCALL_SYNC_ALL" $sync.all
  "ROLLCALL_SYNC_CLUSTER_NAME" $sync.clusterName
  "ROLLCALL_SYNC_EXCLUDE_NAMESPACES" (join "," $sync.excludeNamespaces)
  "ROLLCALL_SYNC_JOIN_FILE" "/etc/rollcall/join/token"
  "ROLLCALL_SYNC_KEEP_FOR" $sync.keepFor
  "ROLLCALL_SYNC_LISTEN_METRICS_URLS" (printf "http://%s:8602" (include "rollcall.anyAddress" .))
  "ROLLCALL_SYNC_NAMESPACES" (join "," $sync.namespaces)
  "ROLLCALL_SYNC_NODE_ADDRESS" $sync.nodeAddress
  "ROLLCALL_SYNC_ONLY_NAMESPACES" (join "," $sync.onlyNamespaces)
  "ROLLCALL_SYNC_POD_ADDRESSES" $sync.podAddresses
-}}
# The copies elect one that writes. The others are ready too.
apiVersion: apps/v1
kind: Deployment
{{ include "rollcall.metadata" (list . $name) }}
spec:
  replicas: {{ $sync.replicas }}
  selector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  template:
    {{- include "rollcall.podMetadata" (list . $name $sync) | nindent 4 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- include "rollcall.pod" (list . $sync) | nindent 6 }}
      {{- if not $sync.affinity }}
      {{- include "rollcall.spread" $name | nindent 6 }}
      {{- end }}
      containers:
        - name: sync
          args: [sync, kubernetes]
          env:
            {{- include "rollcall.env" (list $env $sync.env) | trim | nindent 12 }}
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
          {{- include "rollcall.container" (list . $sync) | nindent 10 }}
          volumeMounts:
            - { name: join, mountPath: /etc/rollcall/join, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: join
          secret:
            secretName: {{ include "rollcall.secret" (list . "sync") }}
            items: [{ key: token, path: token }]
            defaultMode: 288 # 0440
        - name: tmp
          emptyDir: {}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "rollcall.metadata" (list . $name) }}
spec:
  podSelector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  policyTypes: [Ingress]
  {{- with .Values.networkPolicy.metrics }}
  ingress:
    - ports: [{ port: 8602 }]
      from: {{- toYaml . | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}
