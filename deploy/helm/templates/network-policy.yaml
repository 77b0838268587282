{{- with .Values.networkPolicy }}
{{- if .enabled }}
{{- $release := dict "podSelector" (dict "matchLabels" (include "proconsul.selector" $ | fromYaml)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "proconsul.metadata" (list $ "") | nindent 2 }}
spec:
  podSelector: {{ toJson $release.podSelector }}
  # Health checks, snapshots and auto-join may lead anywhere, so egress stays open.
  policyTypes: [Ingress]
  ingress:
    - from: {{ prepend (.agentsFrom | default list) $release | toJson }}
      ports:
        - { port: 8300, protocol: TCP }
        - { port: 8301, protocol: TCP }
        - { port: 8301, protocol: UDP }
        - { port: 8302, protocol: TCP }
        - { port: 8302, protocol: UDP }
    - from: {{ prepend (.apiFrom | default list) $release | toJson }}
      ports:
        - { port: 8501, protocol: TCP }
    {{- /* A rule without peers would admit everybody. */}}
    {{- if and $.Values.dns.enabled .dnsFrom }}
    - from: {{ toJson .dnsFrom }}
      ports:
        - { port: 8600, protocol: TCP }
        - { port: 8600, protocol: UDP }
    {{- end }}
{{- end }}
{{- end }}
