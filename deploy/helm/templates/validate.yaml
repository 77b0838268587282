{{- /* The rules that relate several values, or a value and the cluster. values.schema.json has the others. */ -}}
{{- $name := include "proconsul.name" . }}
{{- if eq (toString .Values.enabled) "false" }}
  {{- fail "enabled: false has no effect here. Add `condition: NAME.enabled` to this dependency in the Chart.yaml of its parent" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) }}
  {{- fail (printf "The name %q becomes part of DNS labels. Choose a release name that begins with a letter, has no dot, and has at most 33 characters, or a shorter nameOverride" $name) }}
{{- end }}

{{- /* These would start several clusters, or separate an agent from its volume, certificate or token. */}}
{{- range $role := list "server" "client" }}
  {{- range $key, $_ := pick (get $.Values $role).config "bootstrap" "bootstrap_expect" "data_dir" "datacenter" "domain" "node_name" }}
    {{- fail (printf "Remove %s.config.%s, which the chart decides. It has the values server.replicas, datacenter and domain" $role $key) }}
  {{- end }}
{{- end }}

{{- $external := .Values.externalServers }}
{{- if .Values.server.enabled }}
  {{- if or $external.hosts (not (and $external.tls $external.acls $external.gossipEncryption)) }}
    {{- fail "externalServers is only for client agents alone. Remove it, or set server.enabled to false" }}
  {{- end }}
  {{- with .Values.secrets }}
    {{- if and (or .ca .serverCertificate .clientCertificate) (not (and .ca .serverCertificate (or .clientCertificate (not $.Values.client.enabled)))) }}
      {{- fail "Set secrets.ca and secrets.serverCertificate together, and with client.enabled also secrets.clientCertificate" }}
    {{- end }}
  {{- end }}
{{- else }}
  {{- if not (and .Values.client.enabled $external.hosts) }}
    {{- fail "server.enabled: false needs client.enabled, and the addresses of the servers in externalServers.hosts" }}
  {{- end }}
  {{- with .Values }}
    {{- range $value, $isSet := dict "readReplicas" .readReplicas "sync.enabled" .sync.enabled "authMethod.enabled" .authMethod.enabled "snapshots.enabled" .snapshots.enabled "restore" (or .restore.claim .restore.urlSecret) "prometheus.enabled" .prometheus.enabled "ingress.enabled" .ingress.enabled "service" (or (ne .service.type "ClusterIP") .service.annotations) "secrets.managementToken" .secrets.managementToken "secrets.serverCertificate" .secrets.serverCertificate }}
      {{- if $isSet }}{{ fail (printf "%s needs the chart's own servers. Remove it, or set server.enabled to true" $value) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- range $switch, $key := dict "tls" "ca" "acls" "clientToken" "gossipEncryption" "gossip" }}
    {{- if and (get $external $switch) (not (get $.Values.secrets $key)) }}
      {{- fail (printf "External servers need secrets.%s. If they run without it, set externalServers.%s to false" $key $switch) }}
    {{- else if and (not (get $external $switch)) (get $.Values.secrets $key) (ne $key "ca") }}
      {{- fail (printf "secrets.%s has no effect. Remove it, or set externalServers.%s to true" $key $switch) }}
    {{- end }}
  {{- end }}
  {{- if and (not $external.tls) (ne (empty .Values.secrets.ca) (empty .Values.secrets.clientCertificate)) }}
    {{- fail "Without externalServers.tls, set secrets.ca and secrets.clientCertificate together, or neither" }}
  {{- end }}
{{- end }}

{{- /* Additions must not replace what the chart relies on. */}}
{{- range $value, $labels := dict "commonLabels" .Values.commonLabels "server.podLabels" .Values.server.podLabels "client.podLabels" .Values.client.podLabels }}
  {{- range $key, $_ := pick ($labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" "proconsul/agent" }}
    {{- fail (printf "Remove %s from %s, because the chart selects its Pods by that label" $key $value) }}
  {{- end }}
{{- end }}
{{- range $value, $annotations := dict "commonAnnotations" .Values.commonAnnotations "service.annotations" .Values.service.annotations }}
  {{- if ne (dig "consul.hashicorp.com/service-sync" "false" ($annotations | default dict)) "false" }}
    {{- fail (printf "Remove consul.hashicorp.com/service-sync from %s, because the chart's own Services are never synced" $value) }}
  {{- end }}
{{- end }}
{{- range $role := list "server" "client" }}
  {{- $values := get $.Values $role }}
  {{- range $values.extraEnv }}
    {{- if has .name (list "POD_NAME" "POD_IP" "NODE_NAME" "AGENT_NAME" "SERVERS_URL" "SERVER_NAME" "RESTORE_FILE" "CONSUL_HTTP_TOKEN_FILE") }}
      {{- fail (printf "Remove %s from %s.extraEnv, because the chart sets that variable" .name $role) }}
    {{- end }}
  {{- end }}
  {{- $volumes := list "config" "data" "restore" "run" "secrets" "snapshots" "tmp" }}
  {{- range $values.extraVolumes }}
    {{- if has .name $volumes }}{{ fail (printf "The name %q in %s.extraVolumes is taken. Choose another" .name $role) }}{{ end }}
    {{- $volumes = append $volumes .name }}
  {{- end }}
  {{- range $values.extraVolumeMounts }}
    {{- if not (has .name $volumes) }}{{ fail (printf "%s.extraVolumeMounts has no volume %q. Add it to %s.extraVolumes" $role .name $role) }}{{ end }}
  {{- end }}
{{- end }}

{{- if and .Values.service.loadBalancerSourceRanges (ne .Values.service.type "LoadBalancer") }}
  {{- fail "service.loadBalancerSourceRanges needs service.type: LoadBalancer" }}
{{- end }}
{{- if and .Values.ingress.enabled (empty .Values.ingress.hosts) }}
  {{- fail "ingress.enabled needs ingress.hosts, the names under which browsers reach the web UI" }}
{{- end }}
{{- if and .Values.ingress.enabled (empty .Values.ingress.tls) (not .Values.ingress.allowWithoutTLS) }}
  {{- fail "ingress.enabled needs ingress.tls, because tokens pass through the Ingress. If TLS ends in front of it, set ingress.allowWithoutTLS" }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
  {{- range $value, $isSet := dict "ingress.enabled" .Values.ingress.enabled "prometheus.enabled" .Values.prometheus.enabled "authMethod.enabled" .Values.authMethod.enabled "service.type" (ne .Values.service.type "ClusterIP") }}
    {{- if and $isSet (empty $.Values.networkPolicy.apiFrom) }}
      {{- fail (printf "The NetworkPolicy would block the callers that %s is for. Add them to networkPolicy.apiFrom" $value) }}
    {{- end }}
  {{- end }}
  {{- if and .Values.dns.enabled (empty .Values.networkPolicy.dnsFrom) }}
    {{- fail "The NetworkPolicy would block DNS. Add the Pods of CoreDNS to networkPolicy.dnsFrom" }}
  {{- end }}
  {{- if and (not .Values.server.enabled) (empty .Values.networkPolicy.agentsFrom) }}
    {{- fail "The NetworkPolicy would block gossip. Add the external servers and all their agents to networkPolicy.agentsFrom" }}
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
{{- range $value, $namespaces := pick .Values.sync "namespaces" "bareNameNamespaces" }}
  {{- range $namespaces }}
    {{- if and $.Values.sync.watchNamespaces (ne . "*") (not (has . $.Values.sync.watchNamespaces)) }}
      {{- fail (printf "sync.%s has %q, which the servers may not read. Add it to sync.watchNamespaces" $value .) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /*
Where Helm can read the cluster, it refuses these before any Pod changes. Nothing that it reads is
rendered. Elsewhere, datacenter.yaml and files/secrets.sh protect the datacenter and the keys.
*/}}
{{- $generated := include "proconsul.generatedSecrets" . | fromJsonArray }}
{{- $missing := list }}
{{- range $key := $generated }}
  {{- $secretName := include "proconsul.secretName" (list $ $key) }}
  {{- with lookup "v1" "Secret" $.Release.Namespace $secretName }}
    {{- $before := dig "annotations" "proconsul/server-name" "" .metadata }}
    {{- if and $before (ne $before (include "proconsul.serverName" $)) }}
      {{- fail (printf "The Secret %s is from an installation with the datacenter and domain %s. Give those again, or install into another namespace" $secretName (trimPrefix "server." $before)) }}
    {{- end }}
  {{- else }}
    {{- $missing = append $missing $key }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") }}
  {{- if not $.Values.server.enabled }}
    {{- fail "server.enabled: false would remove the running servers. Install the client agents as another release" }}
  {{- end }}
  {{- /* An installation whose Job has not run yet, as with a wrong image, must stay repairable. */}}
  {{- $hasRun := or .status.readyReplicas (and (has "serverCertificate" $generated) (not (has "serverCertificate" $missing))) }}
  {{- $volumes := toJson .spec.template.spec.volumes }}
  {{- range $key, $value := dict "gossip" "gossip" "caKey" "ca" }}
    {{- $isMounted := contains (include "proconsul.secretName" (list $ $value) | quote) $volumes }}
    {{- if and (has $key $missing) (or $hasRun (not $isMounted)) }}
      {{- fail (printf "The Secret %s is missing, and a new one would not fit the running servers. Restore it, or set secrets.%s" (include "proconsul.secretName" (list $ $key)) $value) }}
    {{- end }}
  {{- end }}
  {{- $before := dig "annotations" "proconsul/server-name" "" .metadata }}
  {{- if and $before (ne $before (include "proconsul.serverName" $)) }}
    {{- fail (printf "datacenter and domain cannot change, and are %s. Give the values of the installation again" (trimPrefix "server." $before)) }}
  {{- end }}
  {{- /* Kubernetes stops the surplus servers at once, and they may end before they have left. */}}
  {{- if le (mul 2 $.Values.server.replicas) (int64 .spec.replicas) }}
    {{- fail (printf "server.replicas: %v of %v servers are no majority. Go from 7 to 5 to 3 in steps. For a single server, restore a snapshot in a new release" $.Values.server.replicas .spec.replicas) }}
  {{- end }}
{{- end }}
