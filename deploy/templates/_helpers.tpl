{{/* Object metadata. Takes the root context and a name suffix. */}}
{{- define "raft.metadata" -}}
{{- $name := (first .).Release.Name -}}
name: {{ $name }}{{ last . }}
labels: {app: {{ $name }}}
{{- end }}

{{/* The DNS suffix for Services. */}}
{{- define "raft.domain" -}}
{{ with .Values.clusterDomain }}.{{ $.Release.Namespace }}.svc.{{ . }}{{ end }}
{{- end }}

{{- define "raft.secret" -}}
{{ .Values.tls.secret | default (print .Release.Name "-certs") }}
{{- end }}

{{/* The cluster file without `nodes`. Certificates keep the release name even if the cluster is renamed. */}}
{{- define "raft.settings" -}}
{{- $settings := dict
  "access" (dict "admin" "all")
  "cluster" (dict "name" .Release.Name "listen" "0.0.0.0")
  "storage" (dict "dir" "/data/raft")
  "tls" (dict "dir" "/etc/raft-certs" "name" .Release.Name "overlap" "5m") }}
{{- if (.Values.rootPassword | default dict).secret }}{{ $_ := set $settings "auth" (dict "root_password_file" "/etc/raft-root/password") }}{{ end }}
{{- mergeOverwrite $settings .Values.config | toYaml }}
{{- end }}

{{/* The cluster file. Takes the root context, each node's further keys by ID, and a list of node IDs. */}}
{{- define "raft.file" -}}
{{- $root := first . -}}
{{- $keys := index . 1 | default dict -}}
{{ include "raft.settings" $root }}
nodes:
{{- range $id := last . }}
  - {id: {{ $id }}, addr: "{{ $root.Release.Name }}-{{ $id }}.{{ $root.Release.Name }}{{ include "raft.domain" $root }}:7001"
  {{- range $key, $value := get $keys (toString $id) | default dict }}, {{ $key }}: {{ toJson $value }}{{ end }}}
{{- end }}
{{- end }}

{{/* The cluster file with all nodes. */}}
{{- define "raft.wholeFile" -}}
{{ include "raft.file" (list . .Values.nodes (untilStep 1 (add1 .Values.replicas | int) 1)) }}
{{- end }}

{{/* Non-empty if Helm can query Kubernetes. `helm template` cannot, and its output may be reapplied at any time. */}}
{{- define "raft.seesCluster" -}}
{{ if lookup "batch/v1" "Job" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* Hook annotations for the given events. Helm prints a failed job's logs, then deletes the job to release its PVCs. */}}
{{- define "raft.hook" -}}
annotations:
  helm.sh/hook: {{ . }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
  helm.sh/hook-output-log-policy: hook-failed
{{- end }}

{{/* Pod metadata. Takes the root context, and the labels and annotations that the chart sets. */}}
{{- define "raft.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{ merge (index . 1) ($values.podLabels | default dict) | toJson }}
{{- with merge (index . 2) ($values.podAnnotations | default dict) }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* Fields shared by all pod specs. */}}
{{- define "raft.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* Fields shared by all containers. The `env` list comes last. */}}
{{- define "raft.container" -}}
image: {{ .Values.image }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  {{- toYaml .Values.containerSecurityContext | nindent 2 }}
env:
  - {name: RAFT_CONFIG, value: /etc/raft/cluster.yaml}
  - {name: RAFT_CERT, value: /etc/raft-admin{{ if not .Values.tls.issuer }}/admin.pem{{ end }}}
{{- end }}

{{/* The volume that holds the `admin` client certificate. */}}
{{- define "raft.admin" -}}
{{- if .Values.tls.issuer -}}
{name: admin, secret: {secretName: {{ .Release.Name }}-admin}}
{{- else -}}
{name: admin, secret: {secretName: {{ include "raft.secret" . }}, items: [{key: admin.pem, path: admin.pem}]}}
{{- end }}
{{- end }}

{{/*
A pod template that runs one command. Takes a dict with these keys:
  root, name, command, restartPolicy
  claims    PVCs to mount, keyed by directory name
  file      an inline cluster file, for hooks that run before Helm writes the ConfigMap
  replicas  restarts the pod when the count changes: a running pod would take a minute to see the new cluster file
  env       an extra environment variable
  offline   mounts an empty directory instead of the certificates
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
        {{- toYaml .root.Values.jobResources | nindent 8 }}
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

{{/* The StatefulSet's volume claim templates. */}}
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
