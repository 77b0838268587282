{{- /* With the default values, no agent has any permission in Kubernetes. secrets.yaml has those of its Job. */ -}}
{{- $name := include "proconsul.name" . }}
{{- $clusterWide := include "proconsul.clusterWideName" . }}
{{- if .Values.server.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "proconsul.metadata" (list . "server" .Values.server.serviceAccountAnnotations) | nindent 2 }}
{{- end }}

{{- if .Values.sync.enabled }}
{{- range $namespace := .Values.sync.watchNamespaces | default (list "") }}
{{- $kind := ternary "ClusterRole" "Role" (empty $namespace) }}
{{- $metadata := dict "name" (print $clusterWide "-sync") }}
{{- if $namespace }}{{ $_ := set $metadata "namespace" $namespace }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{- include "proconsul.commonMetadata" (list $ $metadata) | nindent 2 }}
rules:
  - { apiGroups: [""], resources: [services], verbs: [list, watch] }
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{- include "proconsul.commonMetadata" (list $ $metadata) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ quote $metadata.name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}-server, namespace: {{ quote $.Release.Namespace }} }]
{{- end }}
{{- end }}

{{- if .Values.authMethod.enabled }}
{{- $metadata := dict "name" (print $clusterWide "-auth-method") }}
---
# The auth method stores this account's token, so it has an account of its own.
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "proconsul.metadata" (list . "auth-method") | nindent 2 }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata: {{- include "proconsul.metadata" (list . "auth-method" (dict "kubernetes.io/service-account.name" (print $name "-auth-method"))) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- include "proconsul.commonMetadata" (list $ $metadata) | nindent 2 }}
rules:
  - { apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create] }
  - { apiGroups: [""], resources: [serviceaccounts], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- include "proconsul.commonMetadata" (list $ $metadata) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $metadata.name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}-auth-method, namespace: {{ quote .Release.Namespace }} }]
{{- end }}
