{{- if and .Values.core.enabled .Values.networkPolicy.enabled }}
{{- $name := include "rollcall.name" . -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "rollcall.metadata" (list . $name) }}
spec:
  podSelector:
    matchLabels: {{ include "rollcall.labels" (list . $name) }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2380 }]
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
    - ports: [{ port: 2379 }]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }}-sync }
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.metrics }}
    - ports: [{ port: 2381 }]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
