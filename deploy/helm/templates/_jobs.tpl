{{/*
A Job that runs files/COMPONENT.sh. Takes (list ROOT COMPONENT), and the further fields of its Pod
from the template "proconsul.COMPONENT", where `env` and `volumeMounts` are those of the container.

These Jobs are no hooks. `helm install --wait` would run a later hook only after the agents that
need it, and `kubectl apply` cannot replace a hook that has changed.
*/}}
{{- define "proconsul.job" -}}
{{- $root := first . -}}
{{- $component := last . -}}
{{- $script := $root.Files.Get (printf "files/%s.sh" $component) -}}
{{- $template := include "proconsul.jobTemplate" . -}}
{{- /* A Job cannot change, so each change and each revision gets another. `helm template` always has revision 1. */ -}}
{{- $suffix := print $root.Release.Revision (toJson $root.Values) $script $template | sha256sum | trunc 6 -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" . | nindent 2 }}
data:
  {{ $component }}.sh: | {{- $script | trim | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "proconsul.metadata" (list $root (print $component "-" $suffix)) | nindent 2 }}
spec:
  backoffLimit: 10
  template: {{- $template | nindent 4 }}
{{- end }}

{{- define "proconsul.jobTemplate" -}}
{{- $root := first . -}}
{{- $component := last . -}}
{{- $own := include (print "proconsul." $component) $root | fromYaml -}}
metadata:
  labels: {{- (include "proconsul.commonMetadata" (list $root (dict "labels" (dict "app.kubernetes.io/component" $component))) | fromYaml).labels | toYaml | nindent 4 }}
spec:
  {{- include "proconsul.pod" (list $root (ternary $root.Values.server $root.Values.client $root.Values.server.enabled)) | nindent 2 }}
  {{- omit $own "env" "volumeMounts" | toYaml | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: {{ $component }}
      {{- include "proconsul.container" $root | nindent 6 }}
      args: [bash, /consul/config/{{ $component }}.sh]
      resources:
        requests: { cpu: 50m, memory: 128Mi }
        limits: { memory: 256Mi }
      {{- pick $own "env" "volumeMounts" | toYaml | nindent 6 }}
{{- end }}
