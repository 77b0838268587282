{{/* The prefix of all names: the release's name, with "-consul" unless it contains that word. */}}
{{- define "proconsul.name" -}}
{{- $word := .Values.nameOverride | default "consul" -}}
{{ .Release.Name }}{{ if not (contains $word .Release.Name) }}-{{ $word }}{{ end }}
{{- end }}

{{/* The prefix of objects outside the release's namespace. No namespace has a colon in its name. */}}
{{- define "proconsul.clusterWideName" -}}
{{ .Release.Namespace }}:{{ include "proconsul.name" . }}
{{- end }}

{{/* The name in every server's certificate. */}}
{{- define "proconsul.serverName" -}}
server.{{ .Values.datacenter }}.{{ .Values.domain }}
{{- end }}

{{- define "proconsul.serviceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Takes (list ROOT KEY), with a key of the value `secrets`. */}}
{{- define "proconsul.secretName" -}}
{{ get (first .).Values.secrets (last .) | default (printf "%s-%s" (include "proconsul.name" (first .)) (kebabcase (last .))) }}
{{- end }}

{{/* The keys of the Secrets that the Job makes, in the order in which it must make them. */}}
{{- define "proconsul.generatedSecrets" -}}
{{- $keys := list }}
{{- if .Values.server.enabled }}
  {{- $keys = list "ca" "gossip" "managementToken" "serverCertificate" }}
  {{- if .Values.client.enabled }}{{ $keys = concat $keys (list "clientCertificate" "clientToken") }}{{ end }}
  {{- if .Values.prometheus.enabled }}{{ $keys = append $keys "metricsToken" }}{{ end }}
{{- else if not .Values.externalServers.tls }}
  {{- /* These serve only the agents' HTTPS. */}}
  {{- $keys = list "ca" "clientCertificate" }}
{{- end }}
{{- range $key, $name := .Values.secrets }}{{ if $name }}{{ $keys = without $keys $key }}{{ end }}{{ end }}
{{- toJson (ternary (prepend $keys "caKey") $keys (has "ca" $keys)) }}
{{- end }}

{{/* The names of the Pods of the largest number of servers. */}}
{{- define "proconsul.serverPods" -}}
{{ range until 7 }}{{ include "proconsul.name" $ }}-server-{{ . }} {{ end }}
{{- end }}

{{/* Selectors cannot change, so these hold no version and no common label. */}}
{{- define "proconsul.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "proconsul" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes (list ROOT FIELDS). Adds the common labels and annotations to the fields of metadata. */}}
{{- define "proconsul.commonMetadata" -}}
{{- $root := first . -}}
{{- $common := dict "labels" ($root.Values.commonLabels | default dict) -}}
{{- with $root.Values.commonAnnotations }}{{ $_ := set $common "annotations" . }}{{ end -}}
{{ mergeOverwrite (deepCopy $common) (last .) (dict "labels" (include "proconsul.selector" $root | fromYaml)) | toYaml }}
{{- end }}

{{/* Takes (list ROOT SUFFIX), and optionally annotations as a third item. */}}
{{- define "proconsul.metadata" -}}
{{- $root := first . -}}
{{- $fields := dict "name" (list (include "proconsul.name" $root) (index . 1) | compact | join "-") "namespace" $root.Release.Namespace -}}
{{- with slice . 2 | compact }}{{ $_ := set $fields "annotations" (first .) }}{{ end -}}
{{ include "proconsul.commonMetadata" (list $root $fields) }}
{{- end }}

{{/* Like proconsul.metadata. The sync must skip these Services: it refuses the name "consul". */}}
{{- define "proconsul.serviceMetadata" -}}
{{- $annotations := merge (dict "consul.hashicorp.com/service-sync" "false") (slice . 2 | first | default dict) -}}
{{ include "proconsul.metadata" (list (first .) (index . 1) $annotations) }}
{{- end }}

{{/* Prints a map as JSON. Helm does not always remove a null from the values of a dependency. */}}
{{- define "proconsul.withoutNulls" -}}
{{- $fields := dict }}
{{- range $key, $value := . }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $fields $key $value }}{{ end }}{{ end }}
{{- toJson $fields }}
{{- end }}
