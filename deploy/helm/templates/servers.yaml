{{- /* The voters, and the read replicas if there are any. Only a voter can lead, so only voters get what a leader needs. */ -}}
{{- $name := include "proconsul.name" . }}
{{- $server := .Values.server }}
{{- range $component, $replicas := dict "server" $server.replicas "replica" .Values.readReplicas }}
{{- if and $server.enabled $replicas }}
{{- $isVoter := eq $component "server" }}
{{- $snapshots := ternary $.Values.snapshots (dict "s3" dict) (and $isVoter $.Values.snapshots.enabled) }}
{{- $restore := ternary $.Values.restore dict $isVoter }}
{{- $selector := merge (dict "app.kubernetes.io/component" $component) (include "proconsul.selector" $ | fromYaml) }}
{{- $files := include "proconsul.configFiles" (list $ $component) }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "proconsul.metadata" (list $ $component) | nindent 2 }}
data:
  {{- $files | nindent 2 }}
  {{- if $isVoter }}
  # This file is not in the checksum, so that scaling restarts no server.
  bootstrap.json: '{ "bootstrap_expect": {{ $replicas }} }'
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "proconsul.metadata" (list $ $component) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: {{ toJson $selector }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "proconsul.metadata" (list $ $component (dict "proconsul/server-name" (include "proconsul.serverName" $))) | nindent 2 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-server
  # No server is ready before the others run. Updates still replace one Pod at a time.
  podManagementPolicy: Parallel
  selector: { matchLabels: {{ toJson $selector }} }
  template:
    metadata: {{- include "proconsul.agentMetadata" (list $ "server" $selector $files) | nindent 6 }}
    spec:
      {{- include "proconsul.pod" (list $ $server) | nindent 6 }}
      {{- if $isVoter }}
      serviceAccountName: {{ $name }}-server
      {{- end }}
      automountServiceAccountToken: {{ and $isVoter $.Values.sync.enabled }}
      # Leaving takes up to 15 s, and a disk that hangs another 10 s.
      terminationGracePeriodSeconds: 40
      affinity:
        podAntiAffinity:
          {{- if eq $server.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: {{ toJson $selector }} } }
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm: { topologyKey: {{ . }}, labelSelector: { matchLabels: {{ toJson $selector }} } }
            {{- end }}
      containers:
        - name: consul
          {{- include "proconsul.agentContainer" $ | nindent 10 }}
          resources: {{- toYaml $server.resources | nindent 12 }}
          env:
            {{- include "proconsul.agentEnv" $ | nindent 12 }}
            {{- if $isVoter }}
            # For `kubectl exec`, whose user can read the file in any case.
            - { name: CONSUL_HTTP_TOKEN_FILE, value: /consul/secrets/initial_management }
            {{- end }}
            {{- with $snapshots.s3.secret }}
            - { name: AWS_ACCESS_KEY_ID, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: AWS_ACCESS_KEY_ID } } }
            - { name: AWS_SECRET_ACCESS_KEY, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: AWS_SECRET_ACCESS_KEY } } }
            {{- end }}
            {{- if or $restore.claim $restore.urlSecret }}
            {{- include "proconsul.serversEnv" $ | nindent 12 }}
            - { name: RESTORE_FILE, value: {{ ternary "/tmp/restore.snap" (print "/consul/restore/" $restore.file) (empty $restore.claim) | quote }} }
            {{- end }}
            {{- include "proconsul.items" $server.extraEnv | indent 12 }}
          volumeMounts:
            {{- include "proconsul.volumeMounts" $ | nindent 12 }}
            - { name: data, mountPath: /consul/data }
            {{- if $snapshots.claim }}
            - { name: snapshots, mountPath: /consul/snapshots }
            {{- end }}
            {{- /* A kubelet cannot mount one claim as two volumes of a Pod. */}}
            {{- $sharesClaim := deepEqual $restore.claim $snapshots.claim }}
            {{- if $restore.claim }}
            - { name: {{ ternary "snapshots" "restore" $sharesClaim }}, mountPath: /consul/restore, readOnly: true }
            {{- end }}
            {{- include "proconsul.items" $server.extraVolumeMounts | indent 12 }}
      volumes:
        {{- $secrets := dict "gossip" (list "gossip" "key") "tls.crt" (list "serverCertificate" "tls.crt") "tls.key" (list "serverCertificate" "tls.key") }}
        {{- if $isVoter }}{{ $_ := set $secrets "initial_management" (list "managementToken" "token") }}{{ end }}
        {{- include "proconsul.volumes" (list $ $component $secrets) | nindent 8 }}
              {{- with $restore.urlSecret }}
              - secret: { name: {{ quote . }}, optional: true, items: [{ key: url, path: restore-url }] }
              {{- end }}
        {{- with $snapshots.claim }}
        - { name: snapshots, persistentVolumeClaim: { claimName: {{ quote . }} } }
        {{- end }}
        {{- if and $restore.claim (not $sharesClaim) }}
        - { name: restore, persistentVolumeClaim: { claimName: {{ quote $restore.claim }}, readOnly: true } }
        {{- end }}
        {{- include "proconsul.items" $server.extraVolumes | indent 8 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ $server.storage.size }} } }
        {{- with $server.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
{{- end }}
{{- end }}
