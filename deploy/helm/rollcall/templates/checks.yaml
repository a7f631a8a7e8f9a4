{{- /* Refuses the combinations of values that the schema cannot explain well. It renders nothing. */ -}}
{{- $core := .Values.core }}
{{- if or (not $core.enabled) $core.existingSecret }}
{{- $because := $core.enabled | ternary "with core.existingSecret" "with core.enabled=false" }}
{{- if and .Values.host.enabled (not .Values.host.existingSecret) }}
{{- fail (printf "host.existingSecret is required %s: name a Secret whose key \"token\" has a token of \"rollcall join-token create --ttl 0\", or set host.enabled=false" $because) }}
{{- end }}
{{- if and .Values.sync.enabled (not .Values.sync.existingSecret) }}
{{- fail (printf "sync.existingSecret is required %s: name a Secret whose key \"token\" has a token of \"rollcall join-token create --ttl 0 --sync %s\", or set sync.enabled=false" $because .Values.sync.clusterName) }}
{{- end }}
{{- end }}
{{- if and $core.outside.enabled (not $core.enabled) }}
{{- fail "core.outside.enabled needs core.enabled" }}
{{- end }}
{{- if and .Values.coredns.forward (not .Values.host.enabled) }}
{{- fail "coredns.forward needs host.enabled, because the hosts answer the queries" }}
{{- end }}
{{- range include "rollcall.domains" . | splitList "," }}
{{- if hasSuffix (print "." .) (print "." $.Values.clusterDomain) }}
{{- fail "a domain must not cover clusterDomain, whose names Kubernetes answers" }}
{{- end }}
{{- end }}
{{- if not (or .Values.sync.readNodes .Values.sync.onlyNamespaces) }}
{{- fail "sync.readNodes=false needs sync.onlyNamespaces" }}
{{- end }}
{{- range .Values.sync.namespaces }}
{{- if or (has . $.Values.sync.excludeNamespaces) (and $.Values.sync.onlyNamespaces (not (has . $.Values.sync.onlyNamespaces))) }}
{{- fail (printf "sync.namespaces has %s, which sync.onlyNamespaces or sync.excludeNamespaces leaves out" .) }}
{{- end }}
{{- end }}
{{- /* Helm can add a duration to a date, but cannot compare one. */}}
{{- $keepFor := toDate "2006-01-02 MST" "1970-01-01 UTC" | mustDateModify .Values.sync.keepFor | unixEpoch | atoi }}
{{- if or (lt $keepFor 10) (gt $keepFor 604800) }}
{{- fail "sync.keepFor must be from 10s to 168h" }}
{{- end }}
{{- if lt (values .Values.host.ports | toStrings | uniq | len) 3 }}
{{- fail "host.ports must differ from each other" }}
{{- end }}
