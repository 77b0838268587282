{{/* The fields that all Pods have. Takes (list ROOT VALUES), with the value `server` or `client`. */}}
{{- define "proconsul.pod" -}}
# A Service named "consul" would otherwise set variables that begin with CONSUL_.
enableServiceLinks: false
{{- $context := (first .).Values.podSecurityContext | default dict }}
{{- /* Nulls would not do for this, because Helm may ignore those in the values.yaml of a parent chart. */}}
{{- if (first .).Values.openShift }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
securityContext: {{ include "proconsul.withoutNulls" $context }}
{{- with (first .).Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick (last .) "nodeSelector" "tolerations" "priorityClassName" }}
{{- with $value }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "proconsul.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ include "proconsul.withoutNulls" .Values.containerSecurityContext }}
{{- end }}

{{/* The metadata of an agent's Pod. Takes (list ROOT ROLE SELECTOR FILES). */}}
{{- define "proconsul.agentMetadata" -}}
{{- $values := get (first .).Values (index . 1) -}}
labels: {{- mergeOverwrite dict ((first .).Values.commonLabels | default dict) ($values.podLabels | default dict) (index . 2) (dict "proconsul/agent" (index . 1)) | toYaml | nindent 2 }}
annotations: {{- merge (dict "checksum/config" (sha256sum (last .))) $values.podAnnotations | toYaml | nindent 2 }}
{{- end }}

{{/* Continues a list with the items of a value such as extraEnv. */}}
{{- define "proconsul.items" -}}
{{- range . }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "proconsul.agentContainer" -}}
{{ include "proconsul.container" . }}
args: [sh, /consul/config/start.sh]
ports:
  - { name: https, containerPort: 8501 }
  - { name: dns-tcp, containerPort: 8600 }
  - { name: dns-udp, containerPort: 8600, protocol: UDP }
# A server loads its state, and may download a snapshot, before it listens. It has half an hour.
startupProbe:
  httpGet: { path: /v1/status/live, port: https, scheme: HTTPS }
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900
livenessProbe:
  httpGet: { path: /v1/status/live, port: https, scheme: HTTPS }
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
# An election must not take all agents out of their Service, because they hold requests meanwhile.
readinessProbe:
  httpGet: { path: /v1/status/ready, port: https, scheme: HTTPS }
  periodSeconds: 3
  timeoutSeconds: 3
  failureThreshold: 5
{{- end }}

{{- define "proconsul.agentEnv" -}}
- { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
- { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
- { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
{{- end }}

{{/* Tells a script how to reach a ready server. */}}
{{- define "proconsul.serversEnv" -}}
- { name: SERVERS_URL, value: "https://{{ include "proconsul.name" . }}.{{ include "proconsul.serviceDomain" . }}:8501" }
- { name: SERVER_NAME, value: {{ include "proconsul.serverName" . }} }
{{- end }}

{{- define "proconsul.volumeMounts" -}}
- { name: config, mountPath: /consul/config, readOnly: true }
- { name: secrets, mountPath: /consul/secrets, readOnly: true }
- { name: run, mountPath: /consul/run }
- { name: tmp, mountPath: /tmp }
{{- end }}

{{/*
Takes (list ROOT COMPONENT FILES). FILES maps the name of a file in /consul/secrets to (list SECRET
KEY), where SECRET is a key of the value `secrets`. The caller may append further sources.
*/}}
{{- define "proconsul.volumes" -}}
{{- $root := first . -}}
- { name: config, configMap: { name: {{ include "proconsul.name" $root }}-{{ index . 1 }} } }
- { name: run, emptyDir: { medium: Memory } }
- { name: tmp, emptyDir: {} }
- name: secrets
  projected:
    # Octal 0440, which a parser of YAML 1.2 would read as a decimal number.
    defaultMode: 288
    sources:
      {{- range $path, $source := merge (dict "ca.crt" (list "ca" "ca.crt")) (last .) }}
      - secret:
          name: {{ include "proconsul.secretName" (list $root (first $source)) | quote }}
          items: [{ key: {{ last $source }}, path: {{ $path }} }]
      {{- end }}
{{- end }}
