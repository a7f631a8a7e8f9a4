{{- if .Values.core.enabled }}
{{- $core := .Values.core }}
{{- $name := include "rollcall.name" . }}
{{- $any := include "rollcall.anyAddress" . }}
{{- $peers := print $name "-peers.$(NAMESPACE).svc" }}
{{- $service := print $name ".$(NAMESPACE).svc" }}
{{- $nodes := list }}
{{- range until (int $core.replicas) }}
{{- $nodes = append $nodes (printf "%s-%d.%s" $name . $peers) }}
{{- end }}
{{- $names := list $name (print $name ".$(NAMESPACE)") $service (print $service "." .Values.clusterDomain) (print "$(POD)." $peers "." .Values.clusterDomain) }}
{{- $env := dict
  "ROLLCALL_NAME" "$(POD)"
  "ROLLCALL_ADDRESS" (print "$(POD)." $peers)
  "ROLLCALL_CERT_NAMES" (concat $names $core.outside.names | join ",")
  "ROLLCALL_CORE_NODES" (join "," $nodes)
  "ROLLCALL_DATA_DIR" "/var/lib/rollcall/server"
  "ROLLCALL_INIT" "true"
  "ROLLCALL_INIT_DIR" "/etc/rollcall/secrets"
  "ROLLCALL_LISTEN_CLIENT_URLS" (printf "https://%s:2379" $any)
  "ROLLCALL_LISTEN_PEER_URLS" (printf "https://%s:2380" $any)
  "ROLLCALL_LISTEN_METRICS_URLS" (printf "http://%s:2381" $any)
-}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "rollcall.metadata" (list . $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
---
# Pod 0 founds the cluster when all others say that they have no data. Every other pod without data joins.
apiVersion: apps/v1
kind: StatefulSet
{{ include "rollcall.metadata" (list . $name) }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ $core.replicas }}
  # All pods start together: none is ready before a majority is there.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  template:
    {{- include "rollcall.podMetadata" (list . $name $core) | nindent 4 }}
    spec:
      automountServiceAccountToken: false
      {{- include "rollcall.pod" (list . $core) | nindent 6 }}
      {{- if not $core.affinity }}
      {{- include "rollcall.spread" $name | nindent 6 }}
      {{- end }}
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
            {{- include "rollcall.env" (list $env $core.env) | trim | nindent 12 }}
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
          {{- include "rollcall.container" (list . $core) | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
            - { name: secrets, mountPath: /etc/rollcall/secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secrets
          secret: { secretName: {{ include "rollcall.secret" (list . "core") }}, defaultMode: 288 } # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $core.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ $core.storage.size }} }
{{- end }}
