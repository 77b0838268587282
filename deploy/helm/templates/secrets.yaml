{{- /* Each Secret is made once: later upgrades and installations read it back from the cluster. */ -}}
{{- $name := include "proconsul.name" . }}
{{- $serverName := include "proconsul.serverName" . }}
{{- $keys := list "gossip" "managementToken" "ca" "serverCertificate" }}
{{- if not .Values.secrets.ca }}{{ $keys = prepend $keys "caKey" }}{{ end }}
{{- if .Values.client.enabled }}{{ $keys = concat $keys (list "clientCertificate" "clientToken") }}{{ end }}
{{- if .Values.prometheus.enabled }}{{ $keys = append $keys "metricsToken" }}{{ end }}
{{- $isRunning := lookup "apps/v1" "StatefulSet" .Release.Namespace (print $name "-server") }}
{{- $certificateDays := 3650 }}
{{- $authority := dict }}

{{- range $key := $keys }}
{{- if not (get $.Values.secrets $key) }}
  {{- $secretName := include "proconsul.secretName" (list $ $key) }}
  {{- $kept := lookup "v1" "Secret" $.Release.Namespace $secretName }}
  {{- $before := dig "metadata" "annotations" "proconsul/server-name" $serverName $kept }}
  {{- if ne $before $serverName }}
    {{- fail (printf "The Secret %s is from an installation with the datacenter and domain %s. Give those again, or delete its Secrets and volumes" $secretName (trimPrefix "server." $before)) }}
  {{- end }}
  {{- $data := $kept.data }}
  {{- if $data }}
    {{- if and (eq $key "ca") (ne (get $data "ca.crt") (get $authority "tls.crt")) }}
      {{- fail (printf "The Secret %s does not belong to %s-key. Restore that one, or set secrets.ca and the certificates" $secretName $secretName) }}
    {{- end }}
  {{- else if and $isRunning (has $key (list "gossip" "caKey")) }}
    {{- fail (printf "The Secret %s is missing, and a new one would not fit the running servers. Restore it, or set secrets.%s" $secretName (trimSuffix "Key" $key)) }}
  {{- else if eq $key "gossip" }}
    {{- $data = dict "key" (randBytes 32 | b64enc) }}
  {{- else if hasSuffix "Token" $key }}
    {{- $data = dict "token" (uuidv4 | b64enc) }}
  {{- else if eq $key "caKey" }}
    {{- $made := genCAWithKey (print $name " CA") $certificateDays (genPrivateKey "ecdsa") }}
    {{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
  {{- else if eq $key "ca" }}
    {{- $data = dict "ca.crt" (get $authority "tls.crt") }}
  {{- else }}
    {{- $role := trimSuffix "Certificate" $key }}
    {{- $service := ternary $name (print $name "-client") (eq $role "server") }}
    {{- $inNamespace := print $service "." $.Release.Namespace }}
    {{- $subject := printf "%s.%s.%s" $role $.Values.datacenter $.Values.domain }}
    {{- $names := list $subject "localhost" $service $inNamespace (print $inNamespace ".svc") (print $service "." (include "proconsul.serviceDomain" $)) }}
    {{- $signer := buildCustomCert (get $authority "tls.crt") (get $authority "tls.key") }}
    {{- $made := genSignedCertWithKey $subject (list "127.0.0.1") $names $certificateDays $signer (genPrivateKey "ecdsa") }}
    {{- $data = dict "tls.crt" (b64enc $made.Cert) "tls.key" (b64enc $made.Key) }}
  {{- end }}
  {{- if eq $key "caKey" }}{{ $authority = $data }}{{ end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "proconsul.metadata" (list $ (kebabcase $key)) | nindent 2 }}
  # The volumes outlive `helm uninstall`, and are of no use without their secrets.
  annotations: { helm.sh/resource-policy: keep, proconsul/server-name: {{ $serverName }} }
# `helm template` cannot read the cluster, and makes new values each time. They must be refused.
immutable: true
data: {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
