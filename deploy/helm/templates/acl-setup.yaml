{{- if .Values.server.enabled }}
{{ include "proconsul.job" (list . "acl-setup") }}
{{- end }}

{{- define "proconsul.acl-setup" -}}
{{- $name := include "proconsul.name" . }}
{{- $secrets := dict "management" (list "managementToken" "token") -}}
automountServiceAccountToken: false
env:
  {{- include "proconsul.serversEnv" . | nindent 2 }}
  {{- if .Values.client.enabled }}
  {{- $_ := set $secrets "client" (list "clientToken" "token") }}
  - name: CLIENT_RULES
    value: |
      node_prefix "{{ $name }}-client-" { policy = "write" }
      service_prefix "" { policy = "read" }
  {{- end }}
  {{- if .Values.prometheus.enabled }}
  {{- $_ := set $secrets "metrics" (list "metricsToken" "token") }}
  - name: METRICS_RULES
    value: |
      agent_prefix "{{ $name }}-" { policy = "read" }
      service_prefix "" { policy = "read" }
  {{- end }}
  {{- if .Values.authMethod.enabled }}
  - { name: MAX_TOKEN_TTL, value: {{ .Values.authMethod.maxTokenTTL }} }
  - name: LOGIN_SELECTOR
    value: >-
      serviceaccount.namespace matches "^({{ join "|" .Values.authMethod.namespaces }})$"
      and serviceaccount.name not matches "(?i)^(default|consul)$"
  {{- end }}
volumeMounts: {{- include "proconsul.volumeMounts" . | nindent 2 }}
volumes:
  {{- include "proconsul.volumes" (list . "acl-setup" $secrets) | nindent 2 }}
        {{- if .Values.authMethod.enabled }}
        - secret:
            name: {{ $name }}-auth-method
            items: [{ key: token, path: reviewer }, { key: ca.crt, path: kubernetes-ca.crt }]
        {{- end }}
{{- end }}
