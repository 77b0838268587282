{{- if .Values.client.enabled }}
{{- $client := .Values.client }}
{{- $selector := merge (dict "app.kubernetes.io/component" "client") (include "proconsul.selector" . | fromYaml) }}
{{- $files := include "proconsul.configFiles" (list . "client") }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" (list . "client") | nindent 2 }}
data: {{- $files | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "proconsul.serviceMetadata" (list . "client") | nindent 2 }}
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
    metadata: {{- include "proconsul.agentMetadata" (list . "client" $selector $files) | nindent 6 }}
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
            {{- include "proconsul.items" $client.extraEnv | indent 12 }}
          volumeMounts:
            {{- include "proconsul.volumeMounts" . | nindent 12 }}
            - { name: data, mountPath: /consul/data }
            {{- include "proconsul.items" $client.extraVolumeMounts | indent 12 }}
      volumes:
        - { name: data, emptyDir: {} }
        {{- include "proconsul.items" $client.extraVolumes | indent 8 }}
        {{- $secrets := dict }}
        {{- if .Values.externalServers.gossipEncryption }}{{ $_ := set $secrets "gossip" (list "gossip" "key") }}{{ end }}
        {{- if .Values.externalServers.acls }}
          {{- $_ := set $secrets "agent" (list "clientToken" "token") }}
          {{- if and .Values.dns.enabled (not .Values.server.enabled) }}{{ $_ := set $secrets "dns" $secrets.agent }}{{ end }}
        {{- end }}
        {{- if not (include "proconsul.isAutoEncrypt" .) }}
          {{- range list "tls.crt" "tls.key" }}{{ $_ := set $secrets . (list "clientCertificate" .) }}{{ end }}
        {{- end }}
        {{- include "proconsul.volumes" (list . "client" $secrets) | nindent 8 }}
{{- end }}
