{{/* The files of an agent's ConfigMap. Takes (list ROOT COMPONENT). Later files win. */}}
{{- define "proconsul.configFiles" -}}
{{- $root := first . -}}
{{- $config := include "proconsul.config" . | fromYaml -}}
{{- $own := (ternary $root.Values.client $root.Values.server (eq (last .) "client")).config -}}
{{- /* The agent merges all blocks but those of plugins. A read replica needs neither of these. */ -}}
{{- if eq (last .) "server" }}{{ $config = mergeOverwrite $config (pick $own "snapshot_schedule" "kubernetes_sync") }}{{ end -}}
start.sh: | {{- $root.Files.Get "files/start.sh" | trim | nindent 2 }}
chart.json: | {{- toPrettyJson $config | nindent 2 }}
values.json: | {{- omit $own "snapshot_schedule" "kubernetes_sync" | toPrettyJson | nindent 2 }}
{{- end }}

{{/* Not empty if the client agents get their certificates from external servers. */}}
{{- define "proconsul.isAutoEncrypt" -}}
{{ if and (not .Values.server.enabled) .Values.externalServers.tls (not .Values.secrets.clientCertificate) }}true{{ end }}
{{- end }}

{{/* The configuration of an agent, as YAML. files/start.sh adds addresses and secrets. */}}
{{- define "proconsul.config" -}}
{{- $component := last . -}}
{{- $isServer := ne $component "client" -}}
{{- with first . -}}
{{- /* With the chart's own servers, validate.yaml keeps these switches true. */ -}}
{{- $cluster := .Values.externalServers -}}
{{- $isAutoEncrypt := include "proconsul.isAutoEncrypt" . -}}
datacenter: {{ quote .Values.datacenter }}
domain: {{ quote .Values.domain }}
data_dir: /consul/data
retry_join: {{ $cluster.hosts | default (list (printf "%s-server.%s" (include "proconsul.name" .) (include "proconsul.serviceDomain" .))) | toJson }}
retry_interval: 5s
# A leader hands over before it leaves, and the next Pod can take the name at its new address at
# once. After a plain stop, gossip would refuse that address for up to a minute.
leave_on_terminate: true
ports:
  https: 8501
  dns: {{ ternary 8600 -1 (and (eq $isServer .Values.server.enabled) .Values.dns.enabled) }}
tls:
  defaults:
    ca_file: /consul/secrets/ca.crt
    {{- if not $isAutoEncrypt }}
    cert_file: /consul/secrets/tls.crt
    key_file: /consul/secrets/tls.key
    {{- end }}
    verify_outgoing: {{ $cluster.tls }}
  # HTTPS asks for a token and no certificate, which the kubelet's probes could not show.
  internal_rpc: { verify_incoming: {{ and $cluster.tls (not $isAutoEncrypt) }}, verify_server_hostname: {{ $cluster.tls }} }
{{- if $isAutoEncrypt }}
{{- $service := print (include "proconsul.name" .) "-client" }}
{{- $inNamespace := print $service "." .Release.Namespace }}
auto_encrypt:
  tls: true
  dns_san: [{{ $service }}, {{ $inNamespace }}, {{ $inNamespace }}.svc, {{ $service }}.{{ include "proconsul.serviceDomain" . }}]
{{- end }}
acl: { enabled: {{ $cluster.acls }}, default_policy: deny, issue_agent_tokens: {{ $isServer }} }
{{- if .Values.prometheus.enabled }}
telemetry: { prometheus_retention_time: 1m, disable_hostname: true }
{{- end }}
{{- if $isServer }}
server: true
read_replica: {{ eq $component "replica" }}
ui_config: { enabled: true }
# Agents on other machines get their certificates with a join code.
auto_encrypt: { allow_tls: true }
{{- end }}
{{- if and (eq $component "server") .Values.sync.enabled }}
kubernetes_sync:
  enabled: true
  namespaces: {{ toJson .Values.sync.namespaces }}
  watch_namespaces: {{ toJson .Values.sync.watchNamespaces }}
  shared_services: {{ toJson .Values.sync.sharedServices }}
  {{- with .Values.sync.bareNameNamespaces }}
  bare_name_namespaces: {{ toJson . }}
  {{- end }}
{{- end }}
{{- if and (eq $component "server") .Values.snapshots.enabled }}
{{- with .Values.snapshots }}
snapshot_schedule:
  interval: {{ .interval }}
  retain: {{ int .retain }}
  path: {{ .s3.url | default "/consul/snapshots" | quote }}
  {{- if .s3.url }}
  s3:
    {{ with .s3.region }}region: {{ quote . }}{{ end }}
    {{ with .s3.endpoint }}endpoint: {{ quote . }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
