{{- $name := .Release.Name }}
{{- $command := list "raft-client" "set-config" "--file" "/etc/raft/cluster.yaml" -}}
# Adds and removes members when the cluster file changes. It never bootstraps a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "raft.metadata" (list . "-members") | nindent 2 }}
spec:
  # Two pods with different cluster files must not run concurrently.
  strategy: {type: Recreate}
  selector: {matchLabels: {app: {{ $name }}-members}}
  template:
    {{- include "raft.command" (dict "root" . "name" "members" "command" (append $command "--watch") "restartPolicy" "Always"
      "replicas" .Values.replicas) | nindent 4 }}

{{- /* An upgrade bootstraps the cluster only if the install failed to, for example because of a wrong image. */}}
{{- $isOpen := false }}
{{- $suffix := printf "-found-%d" .Release.Revision }}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items }}
{{- if and (eq (dig "metadata" "labels" "app" "" .) $name) (hasPrefix (print $name "-found-") .metadata.name) }}
{{- $isOpen = or $isOpen (and $.Release.IsUpgrade (not (dig "status" "succeeded" 0 .))) }}
{{- /* After a rejected upgrade, `helm uninstall` leaves the original bootstrap job behind. */}}
{{- if and $.Release.IsInstall (eq .metadata.name (print $name $suffix)) }}{{ $suffix = print $suffix "-" (randNumeric 4) }}{{ end }}
{{- end }}
{{- end }}
{{- $isNew := and (include "raft.seesCluster" .) (not (lookup "v1" "ConfigMap" .Release.Namespace $name)) }}
{{- $isNew = and $isNew (not .Values.restore.file) (not (.Values.recover | default dict).node) }}
{{- if or .Values.found $isNew $isOpen }}
{{- $job := dict "root" . "name" "found" "restartPolicy" "OnFailure" "command" (concat $command (list "--bootstrap" "--timeout" "24h")) }}
{{- if not .Values.found }}
{{- $_ := set $job "command" (concat $command (list "$(OPTION)" "--timeout" "24h")) }}
{{- $_ := set $job "env" (dict "name" "OPTION" "valueFrom" (dict "configMapKeyRef" (dict "name" (print $name "-found") "key" "option"))) }}
{{- range $events, $option := dict "pre-install,pre-upgrade" "--bootstrap" "pre-rollback" "--help" }}
---
# A rollback to this revision reruns the job below, which must then be a no-op.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "raft.metadata" (list $ "-found") | nindent 2 }}
  annotations: {helm.sh/hook: {{ quote $events }}}
data: {option: {{ quote $option }}}
{{- end }}
{{- end }}
---
# Bootstraps the cluster if all nodes respond and none has data. This is not a hook, because Helm may wait for ready pods before a hook.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . $suffix) | nindent 2 }}
spec:
  ttlSecondsAfterFinished: 600
  template:
    {{- include "raft.command" $job | nindent 4 }}
{{- end }}

{{- /* Only a scale-down waits for the cluster, so that other upgrades can repair an unresponsive one. */}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- if gt (int $present) (int .Values.replicas) }}
---
# Removes the surplus members while their pods are still running. If the job fails, Helm changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . "-shrink") | nindent 2 }}
  {{- include "raft.hook" "pre-upgrade" | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "raft.command" (dict "root" . "name" "shrink" "command" (concat $command (list "--shrink" "--timeout" "2m"))
      "restartPolicy" "Never" "file" (include "raft.wholeFile" .)) | nindent 4 }}
{{- end }}
