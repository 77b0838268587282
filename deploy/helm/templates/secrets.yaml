{{- /* The Secrets are made in the cluster, so that each rendering of the chart is the same. */ -}}
{{- $name := include "proconsul.name" . }}
{{- with $keys := include "proconsul.generatedSecrets" . | fromJsonArray }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "proconsul.metadata" (list $ "secrets") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "proconsul.metadata" (list $ "secrets") | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch]
    resourceNames:
      {{- range $keys }}
      - {{ include "proconsul.secretName" (list $ .) }}
      {{- end }}
  {{- if $.Values.server.enabled }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    resourceNames: {{ include "proconsul.serverPods" $ | trim | splitList " " | toJson }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "proconsul.metadata" (list $ "secrets") | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-secrets }
subjects: [{ kind: ServiceAccount, name: {{ $name }}-secrets, namespace: {{ quote $.Release.Namespace }} }]
---
{{ include "proconsul.job" (list $ "secrets") }}
{{- end }}

{{- define "proconsul.secrets" -}}
{{- $name := include "proconsul.name" . }}
{{- $metadata := include "proconsul.commonMetadata" (list . (dict "annotations" (dict "proconsul/server-name" (include "proconsul.serverName" .)))) | fromYaml }}
{{- /* Argo CD and `kubectl apply --prune` may delete an object with this label that is not in the chart. */}}
{{- $_ := unset $metadata.labels "app.kubernetes.io/instance" -}}
serviceAccountName: {{ $name }}-secrets
automountServiceAccountToken: true
env:
  - { name: SECRETS, value: "{{ range include "proconsul.generatedSecrets" . | fromJsonArray }}{{ kebabcase . }} {{ end }}" }
  # The kubelet expands $(NAME), and reduces $$ to $.
  - { name: METADATA, value: {{ toJson $metadata | replace "$" "$$" | toJson }} }
  - { name: NAME, value: {{ quote $name }} }
  - { name: NAMESPACE, value: {{ quote .Release.Namespace }} }
  - { name: SERVICE_DOMAIN, value: {{ include "proconsul.serviceDomain" . | quote }} }
  - { name: DATACENTER, value: {{ quote .Values.datacenter }} }
  - { name: DOMAIN, value: {{ quote .Values.domain }} }
  - { name: SERVER_PODS, value: "{{ if .Values.server.enabled }}{{ include "proconsul.serverPods" . }}{{ end }}" }
volumeMounts:
  - { name: config, mountPath: /consul/config, readOnly: true }
  - { name: run, mountPath: /consul/run }
volumes:
  - { name: config, configMap: { name: {{ $name }}-secrets } }
  - { name: run, emptyDir: { medium: Memory } }
{{- end }}
