{{- if .Values.server.enabled }}
# Agents find the servers by this name, which must resolve before any of them is ready.
apiVersion: v1
kind: Service
metadata: {{- include "proconsul.serviceMetadata" (list . "server") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "proconsul.selector" . | nindent 4 }}
    app.kubernetes.io/component: server
  ports:
    - { name: server, port: 8300 }
    - { name: serf-lan, port: 8301 }
---
# The HTTP API and the web UI, at the servers and read replicas that are ready.
apiVersion: v1
kind: Service
metadata: {{- include "proconsul.serviceMetadata" (list . "" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "proconsul.selector" . | nindent 4 }}
    proconsul/agent: server
  ports:
    - { name: https, port: 8501, targetPort: https, appProtocol: https }
{{- end }}
{{- if .Values.dns.enabled }}
{{- range $suffix, $address := dict "dns" .Values.dns.clusterIP "dns-fallback" .Values.dns.fallbackClusterIP }}
---
apiVersion: v1
kind: Service
metadata: {{- include "proconsul.serviceMetadata" (list $ $suffix) | nindent 2 }}
spec:
  {{- with $address }}
  clusterIP: {{ quote . }}
  {{- end }}
  # Without a leader no server is ready, but each still answers DNS from its own state.
  publishNotReadyAddresses: {{ eq $suffix "dns-fallback" }}
  selector:
    {{- include "proconsul.selector" $ | nindent 4 }}
    proconsul/agent: {{ ternary "server" "client" $.Values.server.enabled }}
  ports:
    - { name: dns-tcp, port: 53, targetPort: dns-tcp }
    - { name: dns-udp, port: 53, targetPort: dns-udp, protocol: UDP }
{{- end }}
{{- end }}
