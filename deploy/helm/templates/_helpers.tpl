{{/* The prefix of all names: the release's name, with "-consul" unless it contains that word. */}}
{{- define "proconsul.name" -}}
{{ .Release.Name }}{{ if not (contains "consul" .Release.Name) }}-consul{{ end }}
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

{{/* These are also selectors, so they hold no version. */}}
{{- define "proconsul.labels" -}}
app.kubernetes.io/name: proconsul
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes (list ROOT SUFFIX). */}}
{{- define "proconsul.metadata" -}}
name: {{ include "proconsul.name" (first .) }}{{ with last . }}-{{ . }}{{ end }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "proconsul.labels" (first .) | nindent 2 }}
{{- end }}
