{{- $name := include "proconsul.name" . }}
{{- $secrets := dict "management" (list "managementToken" "token") }}
{{- /* A Job cannot change, so each revision gets another. `helm template` always has revision 1. */}}
{{- $suffix := print .Release.Revision .Chart.Version (toJson .Values) | sha256sum | trunc 6 -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" (list . "acl-setup") | nindent 2 }}
data:
  acl-setup.sh: | {{- .Files.Get "files/acl-setup.sh" | trim | nindent 4 }}
---
# This is no hook, because `helm install --wait` would run it only after the agents that need it.
apiVersion: batch/v1
kind: Job
metadata: {{- include "proconsul.metadata" (list . (print "acl-setup-" $suffix)) | nindent 2 }}
spec:
  backoffLimit: 10
  template:
    metadata:
      labels:
        {{- include "proconsul.labels" . | nindent 8 }}
        app.kubernetes.io/component: acl-setup
    spec:
      {{- include "proconsul.pod" (list . .Values.server) | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: acl-setup
          {{- include "proconsul.container" . | nindent 10 }}
          args: [bash, /consul/config/acl-setup.sh]
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 256Mi }
          env:
            {{- include "proconsul.serversEnv" . | nindent 12 }}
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
          volumeMounts: {{- include "proconsul.volumeMounts" . | nindent 12 }}
      volumes:
        {{- include "proconsul.volumes" (list . "acl-setup" $secrets) | nindent 8 }}
              {{- if .Values.authMethod.enabled }}
              - secret:
                  name: {{ $name }}-auth-method
                  items: [{ key: token, path: reviewer }, { key: ca.crt, path: kubernetes-ca.crt }]
              {{- end }}
