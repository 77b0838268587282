{{- if .Values.client.enabled }}
{{- $client := .Values.client }}
{{- $selector := merge (dict "app.kubernetes.io/component" "client") (include "proconsul.labels" . | fromYaml) }}
{{- $files := include "proconsul.configFiles" (list . "client") }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" (list . "client") | nindent 2 }}
data: {{- $files | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "proconsul.metadata" (list . "client") | nindent 2 }}
spec:
  # This replaces a host port, which the Pod Security level "restricted" forbids.
  internalTrafficPolicy: Local
  # There is no other agent to choose, and this one serves its cache and checks without a leader.
  publishNotReadyAddresses: true
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - { name: https, port: 8501, targetPort: https }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {{- include "proconsul.metadata" (list . "client") | nindent 2 }}
spec:
  selector: { matchLabels: {{ toJson $selector }} }
  template:
    metadata:
      labels: {{- merge (dict "proconsul/agent" "client") $selector | toYaml | nindent 8 }}
      annotations: {{- merge (dict "checksum/config" (sha256sum $files)) $client.podAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "proconsul.pod" (list . $client) | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: consul
          {{- include "proconsul.agentContainer" . | nindent 10 }}
          resources: {{- toYaml $client.resources | nindent 12 }}
          env:
            {{- include "proconsul.agentEnv" . | nindent 12 }}
            # Under a new name, each Pod would leave a killed predecessor as a failed member.
            - { name: AGENT_NAME, value: {{ include "proconsul.name" . }}-client-$(NODE_NAME) }
          volumeMounts:
            {{- include "proconsul.volumeMounts" . | nindent 12 }}
            - { name: data, mountPath: /consul/data }
      volumes:
        - { name: data, emptyDir: {} }
        {{- $secrets := dict "gossip" (list "gossip" "key") "agent" (list "clientToken" "token") "tls.crt" (list "clientCertificate" "tls.crt") "tls.key" (list "clientCertificate" "tls.key") }}
        {{- include "proconsul.volumes" (list . "client" $secrets) | nindent 8 }}
{{- end }}
