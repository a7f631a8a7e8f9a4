{{/* The names and labels of the objects. */}}

{{/* The StatefulSet, and the start of all other names: a DNS label that leaves room for their ends. */}}
{{- define "rollcall.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- if not (hasPrefix "rollcall" $name) }}{{ $name = print "rollcall-" $name }}{{ end -}}
{{- if gt (len $name) 40 -}}
{{- $name = printf "%s-%s" (trunc 33 $name | trimAll "-") (sha256sum .Release.Name | trunc 6) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* For objects outside the namespace, which releases of the same name in other namespaces must not share. */}}
{{- define "rollcall.globalName" -}}
{{ include "rollcall.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{/*
Takes the root and a name. Services select by the name alone, and everything else by both labels. The pods
of 0.2.0 have only the name. So if these manifests are applied over those, Kubernetes refuses the new
StatefulSet and DaemonSet, and the old pods keep their Services and get no NetworkPolicy.
*/}}
{{- define "rollcall.labels" -}}
{ app.kubernetes.io/name: {{ index . 1 }}, app.kubernetes.io/instance: {{ (first .).Release.Name | quote }} }
{{- end }}

{{/* Takes the root and a name. */}}
{{- define "rollcall.metadata" -}}
metadata:
  name: {{ index . 1 }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels: {{ include "rollcall.labels" . }}
{{- end }}

{{/* Takes the root and one of core, host and sync. */}}
{{- define "rollcall.secret" -}}
{{- $root := first . -}}
{{- $part := last . -}}
{{- (get $root.Values $part).existingSecret | default (printf "%s-%s" (include "rollcall.name" $root) $part) | quote -}}
{{- end }}

{{- /* All domains of the service names, as the value of --domain. */}}
{{- define "rollcall.domains" -}}
{{ prepend .Values.extraDomains .Values.domain | uniq | join "," }}
{{- end }}
