{{- /* After `helm upgrade --reuse-values` from an older chart, the value is absent. */}}
{{- $monitor := .Values.host.podMonitor | default dict }}
{{- if and .Values.host.enabled $monitor.enabled }}
{{- $name := print (include "rollcall.name" .) "-node" -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "rollcall.metadata" (list . $name) | fromYaml | merge (dict "metadata" (dict "labels" (deepCopy ($monitor.labels | default dict)))) | toYaml }}
spec:
  selector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  podMetricsEndpoints:
    - port: dns-metrics
      {{- with $monitor.tokenSecret }}
      authorization:
        credentials: { name: {{ quote . }}, key: token }
      {{- end }}
{{- end }}
