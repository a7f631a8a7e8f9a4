{{- if .Values.host.enabled }}
{{- $host := .Values.host }}
{{- $release := include "rollcall.name" . }}
{{- $name := print $release "-node" }}
{{- $any := include "rollcall.anyAddress" . }}
{{- /* On every address, DNS answers to pods on the same node would have the wrong sender. */}}
{{- /* Pods cannot reach a proxy on the node's loopback. */}}
{{- $env := dict
  "ROLLCALL_HOST_ADVERTISE" "$(HOST_IP)"
  "ROLLCALL_HOST_DATA_DIR" "/var/lib/rollcall/agent"
  "ROLLCALL_HOST_DNS_LISTEN" (printf "%s:%d" (.Values.ipv6 | ternary "[$(HOST_IP)]" "$(HOST_IP)") (int $host.ports.dns))
  "ROLLCALL_HOST_DNS_LISTEN_METRICS_URLS" (printf "http://%s:%d" $any (int $host.ports.metrics))
  "ROLLCALL_HOST_DOMAIN" (include "rollcall.domains" .)
  "ROLLCALL_HOST_HTTP_ADDR" (printf "%s:%d" $any (int $host.ports.agent))
  "ROLLCALL_HOST_JOIN_FILE" "/etc/rollcall/join/token"
  "ROLLCALL_HOST_NODE" "$(NODE)"
  "ROLLCALL_HOST_PROXY" "false"
}}
{{- if $host.aclTokenSecret }}
{{- $_ := set $env "ROLLCALL_HOST_ACL_DEFAULT_TOKEN_FILE" "/etc/rollcall/acl/token" }}
{{- end -}}
apiVersion: v1
kind: Service
{{ include "rollcall.metadata" (list . (print $release "-dns")) }}
spec:
  {{- with $host.dnsClusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: { app.kubernetes.io/name: {{ $name }} }
  # Names, because a client-side patch can change only the first of two entries with the same port.
  ports:
    - { name: dns, port: 53, targetPort: dns, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP }
---
# `rollcall host` on every Kubernetes node, in the node's own network.
apiVersion: apps/v1
kind: DaemonSet
{{ include "rollcall.metadata" (list . $name) }}
spec:
  selector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  template:
    {{- include "rollcall.podMetadata" (list . $name $host) | nindent 4 }}
    spec:
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      {{- include "rollcall.pod" (list . $host) | nindent 6 }}
      initContainers:
        # Kubernetes creates the directory as root.
        - name: owner
          {{- include "rollcall.image" . | nindent 10 }}
          command: [node, -e]
          {{- if .Values.platformUser }}
          args: ["fs.chownSync('/var/lib/rollcall', 0, 0); fs.chmodSync('/var/lib/rollcall', 0o770)"]
          {{- else }}
          args: ["fs.chownSync('/var/lib/rollcall', 10001, 10001)"]
          {{- end }}
          {{- with $host.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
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
        - name: host{{ if ne (int $host.ports.dns) 8600 }}-{{ $host.ports.dns }}{{ end }}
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
                secretKeyRef: { name: {{ $release }}-agent, key: token, optional: true }
            {{- include "rollcall.env" (list $env $host.env) | trim | nindent 12 }}
          ports:
            - { name: agent, containerPort: {{ $host.ports.agent }} }
            - { name: dns, containerPort: {{ $host.ports.dns }}, protocol: UDP }
            - { name: dns-tcp, containerPort: {{ $host.ports.dns }}, protocol: TCP }
            - { name: dns-metrics, containerPort: {{ $host.ports.metrics }} }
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
          {{- include "rollcall.container" (list . $host) | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/rollcall }
            - { name: join, mountPath: /etc/rollcall/join, readOnly: true }
            {{- if $host.aclTokenSecret }}
            - { name: acl, mountPath: /etc/rollcall/acl, readOnly: true }
            {{- end }}
      volumes:
        # On the node, so that the host's key, its registrations and its copy of the registry outlast the pod.
        - name: data
          hostPath: { path: {{ $host.dataDir | default (print "/var/lib/" $name) | quote }}, type: DirectoryOrCreate }
        - name: join
          secret:
            secretName: {{ include "rollcall.secret" (list . "host") }}
            items: [{ key: token, path: token }]
            defaultMode: 288 # 0440
        {{- with $host.aclTokenSecret }}
        - name: acl
          secret:
            secretName: {{ quote . }}
            items: [{ key: token, path: token }]
            defaultMode: 288 # 0440
        {{- end }}
{{- end }}
