{{- if and .Values.core.enabled (not .Values.core.existingSecret) }}
{{- $name := include "rollcall.name" . }}
{{- $job := print $name "-secrets" }}
{{- $args := list "join-token" "prepare" (print "--sync=" .Values.sync.clusterName) (print "--kubernetes-secrets=$(NAMESPACE)/" $name) (print $name ".$(NAMESPACE).svc") -}}
# Creates the CA and the join tokens as Secrets, and never replaces one. The other pods wait for them.
{{ include "rollcall.job" (list . $job $args) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "rollcall.metadata" (list . $job) }}
rules:
  # Kubernetes cannot limit this verb to names.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $name }}-core, {{ $name }}-host, {{ $name }}-sync]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "rollcall.metadata" (list . $job) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $job }} }
subjects:
  - { kind: ServiceAccount, name: {{ $job }} }
{{- end }}
