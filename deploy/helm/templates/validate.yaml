{{- /* The rules that relate several values, or a value and the cluster. values.schema.json has the others. */ -}}
{{- $name := include "proconsul.name" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) }}
  {{- fail (printf "The name %q becomes part of DNS labels. Choose a release name that begins with a letter, has no dot, and has at most 33 characters" $name) }}
{{- end }}

{{- /* These would start several clusters, or separate an agent from its volume, certificate or token. */}}
{{- range $role := list "server" "client" }}
  {{- range $key, $_ := pick (get $.Values $role).config "bootstrap" "bootstrap_expect" "data_dir" "datacenter" "domain" "node_name" }}
    {{- fail (printf "Remove %s.config.%s, which the chart decides. It has the values server.replicas, datacenter and domain" $role $key) }}
  {{- end }}
{{- end }}
{{- with .Values.secrets }}
  {{- if and (or .ca .serverCertificate .clientCertificate) (not (and .ca .serverCertificate (or .clientCertificate (not $.Values.client.enabled)))) }}
    {{- fail "Set secrets.ca and secrets.serverCertificate together, and with client.enabled also secrets.clientCertificate" }}
  {{- end }}
{{- end }}
{{- with .Values.snapshots }}
  {{- if and .enabled (eq (empty .claim) (empty .s3.url)) }}
    {{- fail "snapshots.enabled needs one place for the files. Set either snapshots.claim or snapshots.s3.url" }}
  {{- end }}
  {{- if and .enabled .s3.url (not (or .s3.region .s3.endpoint)) }}
    {{- fail "snapshots.s3.url needs snapshots.s3.region or snapshots.s3.endpoint" }}
  {{- end }}
{{- end }}
{{- with .Values.restore }}
  {{- if or (ne (empty .claim) (empty .file)) (and .claim .urlSecret) }}
    {{- fail "Set either restore.claim together with restore.file, or restore.urlSecret" }}
  {{- end }}
{{- end }}
{{- if and .Values.authMethod.enabled (empty .Values.authMethod.namespaces) }}
  {{- fail "authMethod.enabled needs authMethod.namespaces, the namespaces whose service accounts may log in" }}
{{- end }}
{{- range .Values.sync.namespaces }}
  {{- if and $.Values.sync.watchNamespaces (ne . "*") (not (has . $.Values.sync.watchNamespaces)) }}
    {{- fail (printf "sync.namespaces has %q, which the servers may not read. Add it to sync.watchNamespaces" .) }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") }}
  {{- $before := dig "annotations" "proconsul/server-name" "" .metadata }}
  {{- if and $before (ne $before (include "proconsul.serverName" $)) }}
    {{- fail (printf "datacenter and domain cannot change, and are %s. Give the values of the installation again" (trimPrefix "server." $before)) }}
  {{- end }}
  {{- /* Kubernetes stops the surplus servers at once, and they may end before they have left. */}}
  {{- if le (mul 2 $.Values.server.replicas) (int64 .spec.replicas) }}
    {{- fail (printf "server.replicas: %v of %v servers are no majority. Go from 7 to 5 to 3 in steps. For a single server, restore a snapshot in a new release" $.Values.server.replicas .spec.replicas) }}
  {{- end }}
{{- end }}
