{{- if .Values.coredns.forward }}
{{- $coredns := .Values.coredns }}
{{- $name := include "rollcall.name" . }}
{{- $job := print $name "-coredns" }}
{{- $global := print (include "rollcall.globalName" .) ".coredns" }}
{{- $args := list "coredns" "add" (print "--domain=" (include "rollcall.domains" .)) (printf "--config-map=%s/%s" $coredns.namespace $coredns.configMap) (printf "$(NAMESPACE)/%s-dns" $name) -}}
# Reads the address of the responders' Service, and writes it into the configuration of CoreDNS.
{{ include "rollcall.job" (list . $job $args) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "rollcall.metadata" (list . $job) }}
rules:
  - apiGroups: [""]
    resources: [services]
    resourceNames: [{{ $name }}-dns]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "rollcall.metadata" (list . $job) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $job }} }
subjects:
  - { kind: ServiceAccount, name: {{ $job }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $global }}
  namespace: {{ quote $coredns.namespace }}
  labels: {{ include "rollcall.labels" (list . $job) }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ quote $coredns.configMap }}, {{ print $coredns.configMap "-custom" | quote }}]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $global }}
  namespace: {{ quote $coredns.namespace }}
  labels: {{ include "rollcall.labels" (list . $job) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $global }} }
subjects:
  - { kind: ServiceAccount, name: {{ $job }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
