{{- if .Values.prometheus.enabled }}
{{- $metadata := include "proconsul.commonMetadata" (list . (dict "name" (include "proconsul.name" .) "namespace" .Release.Namespace "labels" .Values.prometheus.labels)) }}
{{- $job := list "consul" .Release.Namespace .Release.Name .Values.nameOverride | compact | join "/" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- $metadata | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "proconsul.selector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- range ternary (list "server" "client") (list "server") .Values.client.enabled }}
    - port: https
      scheme: https
      path: /v1/agent/metrics
      params: { format: [prometheus] }
      interval: 15s
      authorization:
        credentials: { name: {{ include "proconsul.secretName" (list $ "metricsToken") | quote }}, key: token }
      tlsConfig:
        serverName: {{ . }}.{{ $.Values.datacenter }}.{{ $.Values.domain }}
        ca: { secret: { name: {{ include "proconsul.secretName" (list $ "ca") | quote }}, key: ca.crt } }
      relabelings:
        - { action: keep, sourceLabels: [__meta_kubernetes_pod_label_proconsul_agent], regex: {{ . }} }
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
    {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- $metadata | nindent 2 }}
spec:
  groups:
    {{- (.Files.Get "files/alerts.yaml" | fromYaml).groups | toYaml | nindent 4 }}
    - name: consul-kubernetes
      rules:
        # Prometheus forgets a Pod that is gone, so no other alert fires if all of them are.
        - alert: ConsulNoPods
          expr: absent(up{job="{{ $job }}"})
          for: 2m
          labels: { severity: critical }
          annotations: { summary: "No Pod of {{ $job }} is running." }
        - alert: ConsulKubernetesSyncFailing
          expr: consul_kubernetes_sync_healthy{job="{{ $job }}"} == 0 or consul_kubernetes_sync_failing_services{job="{{ $job }}"} > 0
          for: 5m
          labels: { severity: warning }
          annotations: { summary: "The catalog of {{ $job }} does not follow all Kubernetes Services. Read the leader's log." }
{{- end }}
