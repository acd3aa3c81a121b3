{{/* The metadata of an object. The arguments are the root and the end of its name. */}}
{{- define "raft.metadata" -}}
{{- $name := (first .).Release.Name -}}
name: {{ $name }}{{ last . }}
labels: {app: {{ $name }}}
{{- end }}

{{/* The end of the host names of Services. */}}
{{- define "raft.domain" -}}
{{ with .Values.clusterDomain }}.{{ $.Release.Namespace }}.svc.{{ . }}{{ end }}
{{- end }}

{{- define "raft.secret" -}}
{{ .Values.tls.secret | default (print .Release.Name "-certs") }}
{{- end }}

{{/* The cluster file without its nodes. The certificates keep the name of the release if the cluster gets another name. */}}
{{- define "raft.settings" -}}
{{- $settings := dict
  "cluster" (dict "name" .Release.Name "listen" "0.0.0.0")
  "storage" (dict "dir" "/data/raft")
  "tls" (dict "dir" "/etc/raft-certs" "name" .Release.Name "overlap" "5m") }}
{{- $hasPassword := (.Values.rootPassword | default dict).secret }}
{{- if or $hasPassword (hasKey .Values.config "access") }}{{ $_ := set $settings "access" (dict "admin" "all") }}{{ end }}
{{- if $hasPassword }}{{ $_ := set $settings "auth" (dict "root_password_file" "/etc/raft-root/password") }}{{ end }}
{{- mergeOverwrite $settings .Values.config | toYaml }}
{{- end }}

{{/* The cluster file. The arguments are the root and the list of the ids. */}}
{{- define "raft.file" -}}
{{- $root := first . -}}
{{ include "raft.settings" $root }}
nodes:
{{- range $id := last . }}
  - {id: {{ $id }}, addr: "{{ $root.Release.Name }}-{{ $id }}.{{ $root.Release.Name }}{{ include "raft.domain" $root }}:7001"}
{{- end }}
{{- end }}

{{/* The cluster file with all nodes. */}}
{{- define "raft.wholeFile" -}}
{{ include "raft.file" (list . (untilStep 1 (add1 .Values.replicas | int) 1)) }}
{{- end }}

{{/* Not empty if Helm sees the cluster. `helm template` does not, and its output may be applied again at any time. */}}
{{- define "raft.seesCluster" -}}
{{ if lookup "batch/v1" "Job" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* The annotations of a hook, by its events. Helm prints the log of a failed job, and deletes it, so that it holds no claim. */}}
{{- define "raft.hook" -}}
annotations:
  helm.sh/hook: {{ . }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
  helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* `helm upgrade --reuse-values` ignores values.yaml, so a release of an older chart lacks these values. */}}
{{- define "raft.newerValues" -}}
jobResources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 512Mi}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* One of these values. The arguments are the root and the key. */}}
{{- define "raft.newerValue" -}}
{{- $key := last . -}}
{{- $default := get (include "raft.newerValues" . | fromYaml) $key -}}
{{ get (first .).Values $key | default $default | toYaml }}
{{- end }}

{{/* The metadata of a pod. The arguments are the root, and the chart's own labels and annotations. */}}
{{- define "raft.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{ merge (index . 1) ($values.podLabels | default dict) | toJson }}
{{- with merge (index . 2) ($values.podAnnotations | default dict) }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* What the specs of all pods have in common. */}}
{{- define "raft.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- include "raft.newerValue" (list . "podSecurityContext") | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* What all containers have in common. It ends with the list `env`. */}}
{{- define "raft.container" -}}
image: {{ .Values.image }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- include "raft.newerValue" (list . "containerSecurityContext") | nindent 2 }}
env:
  - {name: RAFT_CONFIG, value: /etc/raft/cluster.yaml}
  - {name: RAFT_CERT, value: /etc/raft-admin{{ if not .Values.tls.issuer }}/admin.pem{{ end }}}
{{- end }}

{{/* The volume with the certificate of the client `admin`. */}}
{{- define "raft.admin" -}}
{{- if .Values.tls.issuer -}}
{name: admin, secret: {secretName: {{ .Release.Name }}-admin}}
{{- else -}}
{name: admin, secret: {secretName: {{ include "raft.secret" . }}, items: [{key: admin.pem, path: admin.pem}]}}
{{- end }}
{{- end }}

{{/*
The template of a pod that runs one command. The keys of the argument:
  root, name, command, restartPolicy
  claims    claims to mount, by the name of their directory
  file      for a hook, which runs before Helm writes the ConfigMap: its own cluster file
  replicas  restarts the pod if the number changes: a running pod would get a changed cluster file only after a minute
  env       one more environment variable
  offline   the command gets an empty directory instead of certificates
*/}}
{{- define "raft.command" -}}
{{- $release := .root.Release.Name -}}
{{- $labels := dict "app" (print $release "-" .name) "client-of" $release -}}
{{- $annotations := dict -}}
{{- with .file }}{{ $_ := set $annotations "cluster-file" . }}{{ end -}}
{{- with .replicas }}{{ $_ := set $annotations "replicas" (toString .) }}{{ end -}}
metadata:
  {{- include "raft.podMetadata" (list .root $labels $annotations) | nindent 2 }}
spec:
  restartPolicy: {{ .restartPolicy }}
  {{- include "raft.pod" .root | nindent 2 }}
  containers:
    - name: {{ .name }}
      command: {{ toJson .command }}
      {{- include "raft.container" .root | nindent 6 }}
        {{- with .env }}
        - {{ toJson . }}
        {{- end }}
      {{- if hasKey (default dict .claims) "data" }}
      resources: {{ toJson .root.Values.resources }}
      {{- else }}
      resources:
        {{- include "raft.newerValue" (list .root "jobResources") | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: config, mountPath: /etc/raft, readOnly: true}
        {{- if .offline }}
        - {name: certs, mountPath: /etc/raft-certs}
        {{- else }}
        - {name: admin, mountPath: /etc/raft-admin, readOnly: true}
        {{- end }}
        {{- range $directory, $_ := .claims }}
        - {name: {{ $directory }}, mountPath: /{{ $directory }}}
        {{- end }}
  volumes:
    {{- if .file }}
    - {name: config, downwardAPI: {items: [{path: cluster.yaml, fieldRef: {fieldPath: "metadata.annotations['cluster-file']"}}]}}
    {{- else }}
    - {name: config, configMap: {name: {{ $release }}}}
    {{- end }}
    {{- if .offline }}
    - {name: certs, emptyDir: {medium: Memory}}
    {{- else }}
    - {{ include "raft.admin" .root }}
    {{- end }}
    {{- range $directory, $claim := .claims }}
    - {name: {{ $directory }}, persistentVolumeClaim: {claimName: {{ quote $claim }}}}
    {{- end }}
{{- end }}

{{/* The claims of a StatefulSet. */}}
{{- define "raft.claims" -}}
volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ .Values.storage.size }}}}
      {{- with .Values.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}
