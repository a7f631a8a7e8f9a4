{{/* What all pods have in common. */}}

{{/* Takes the root, a name, and the values of a part. */}}
{{- define "rollcall.podMetadata" -}}
metadata:
  labels: {{ include "rollcall.labels" . }}
  {{- with (last .).podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* Takes the root and the values of a part. */}}
{{- define "rollcall.pod" -}}
# The variables of a Service would look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if (first .).Values.platformUser }}
  supplementalGroups: [0]
  {{- else }}
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick (last .) "affinity" "nodeSelector" "priorityClassName" "tolerations" }}
{{- if $value }}
{{ toYaml (dict $key $value) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rollcall.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{/* Takes the root and the values of a part. */}}
{{- define "rollcall.container" -}}
{{ include "rollcall.image" (first .) }}
{{- with (last .).resources }}
resources: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes the chart's variables and the user's, which win. Empty ones are left out. */}}
{{- define "rollcall.env" -}}
{{- range $name, $value := mergeOverwrite (first .) (last .) }}
{{- $text := kindIs "float64" $value | ternary (toJson $value) (toString $value) }}
{{- if $text }}
- name: {{ $name }}
  value: {{ quote $text }}
{{- end }}
{{- end }}
{{- end }}

{{- define "rollcall.anyAddress" -}}
{{ .Values.ipv6 | ternary "[::]" "0.0.0.0" }}
{{- end }}

{{/* Takes a name. Pods of that name prefer different nodes. */}}
{{- define "rollcall.spread" -}}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ . }} }
{{- end }}

{{/*
Takes the root, a name, and the arguments of a command. A Job cannot be changed, so its name ends with a
digest of its pod: an upgrade replaces it. It is no hook, so that every way of installing runs it.
*/}}
{{- define "rollcall.job" -}}
{{- $root := first . -}}
{{- $name := index . 1 -}}
{{- $pod := include "rollcall.jobPod" . -}}
apiVersion: v1
kind: ServiceAccount
{{ include "rollcall.metadata" (list $root $name) }}
---
apiVersion: batch/v1
kind: Job
{{ include "rollcall.metadata" (list $root (printf "%s-%s" $name (sha256sum $pod | trunc 8))) }}
spec:
  backoffLimit: 10
  template: {{- $pod | nindent 4 }}
{{- end }}

{{- define "rollcall.jobPod" -}}
{{- $root := first . -}}
{{- $name := index . 1 -}}
{{ include "rollcall.podMetadata" (list $root $name $root.Values.jobs) }}
spec:
  serviceAccountName: {{ $name }}
  restartPolicy: Never
  {{- include "rollcall.pod" (list $root $root.Values.jobs) | nindent 2 }}
  containers:
    - name: job
      args: {{- toYaml (last .) | nindent 8 }}
      env:
        - name: NAMESPACE
          valueFrom:
            fieldRef: { fieldPath: metadata.namespace }
      {{- include "rollcall.container" (list $root $root.Values.jobs) | nindent 6 }}
{{- end }}
