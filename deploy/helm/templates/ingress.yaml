{{- with .Values.ingress }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "proconsul.metadata" (list $ "" (include "proconsul.withoutNulls" .annotations | fromJson)) | nindent 2 }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .tls }}
  tls: {{ toJson . }}
  {{- end }}
  rules:
    {{- range .hosts }}
    - host: {{ quote . }}
      http:
        paths:
          # The web UI below /ui calls the API below /v1.
          - path: /
            pathType: Prefix
            backend: { service: { name: {{ include "proconsul.name" $ }}, port: { name: https } } }
    {{- end }}
{{- end }}
{{- end }}
