{{- define "rollcall.serviceRules" -}}
- apiGroups: [""]
  resources: [services]
  verbs: [list, watch]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
{{- end }}

{{- if .Values.sync.enabled }}
{{- $sync := .Values.sync }}
{{- $name := print (include "rollcall.name" .) "-sync" }}
{{- $global := print (include "rollcall.globalName" .) ".sync" }}
{{- $labels := include "rollcall.labels" (list . $name) -}}
apiVersion: v1
kind: ServiceAccount
{{ include "rollcall.metadata" (list . $name) }}
{{- if $sync.readNodes }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $global }}
  labels: {{ $labels }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list, watch]
  # Its id tells this cluster from another one with the same name.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
  {{- if not $sync.onlyNamespaces }}
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list, watch]
  {{- include "rollcall.serviceRules" . | nindent 2 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $global }}
  labels: {{ $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $global }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
{{- range $sync.onlyNamespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $global }}
  namespace: {{ quote . }}
  labels: {{ $labels }}
rules: {{- include "rollcall.serviceRules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $global }}
  namespace: {{ quote . }}
  labels: {{ $labels }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $global }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote $.Release.Namespace }} }
{{- end }}
{{- end }}
