{{- if .Values.server.enabled }}
# Kubernetes refuses a change of this object, also where Helm cannot read the cluster. Argo CD
# applies it first, and then leaves the servers alone.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" (list . "datacenter" (dict "argocd.argoproj.io/sync-wave" "-1")) | nindent 2 }}
immutable: true
data: { datacenter: {{ quote .Values.datacenter }}, domain: {{ quote .Values.domain }} }
{{- end }}
