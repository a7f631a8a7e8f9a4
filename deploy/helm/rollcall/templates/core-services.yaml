{{- if .Values.core.enabled }}
{{- $name := include "rollcall.name" . -}}
apiVersion: v1
kind: Service
{{ include "rollcall.metadata" (list . $name) }}
spec:
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
---
# Gives each core node a name that outlasts its address. They must find each other before they are ready.
apiVersion: v1
kind: Service
{{ include "rollcall.metadata" (list . (print $name "-peers")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
{{- with .Values.core.outside }}
{{- if .enabled }}
---
apiVersion: v1
kind: Service
{{ include "rollcall.metadata" (list $ (print $name "-outside")) }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - name: client
      port: 2379
      {{- with .nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
