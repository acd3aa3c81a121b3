{{- $name := .Release.Name }}
{{- $command := list "raft-client" "set-config" "--file" "/etc/raft/cluster.yaml" -}}
# Keeps the members equal to the cluster file, and lets a node that has lost its volume join again. It never founds a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "raft.metadata" (list . "-members") | nindent 2 }}
spec:
  # Two pods with different files must not run at the same time.
  strategy: {type: Recreate}
  selector: {matchLabels: {app: {{ $name }}-members}}
  template:
    {{- include "raft.command" (dict "root" . "name" "members" "command" (append $command "--watch") "restartPolicy" "Always"
      "replicas" .Values.replicas) | nindent 4 }}

{{- /* An upgrade founds the cluster only if the installation has not, for example because its image was wrong. */}}
{{- $earlier := lookup "batch/v1" "Job" .Release.Namespace (printf "%s-found-%d" $name (sub .Release.Revision 1)) }}
{{- if or (and .Release.IsInstall (not .Values.restore.file)) (and $earlier (not (dig "status" "succeeded" 0 $earlier))) }}
---
# Founds the cluster if all nodes answer and none has data. It is no hook, because Helm may wait for ready pods before a hook.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . (printf "-found-%d" .Release.Revision)) | nindent 2 }}
spec:
  ttlSecondsAfterFinished: 600
  template:
    {{- include "raft.command" (dict "root" . "name" "found" "command" (concat $command (list "--found" "--timeout" "24h"))
      "restartPolicy" "OnFailure") | nindent 4 }}
{{- end }}

{{- /* Other upgrades have no hook, so that they can repair a cluster that does not answer. */}}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- if gt (int $present) (int .Values.replicas) }}
---
# Removes the surplus members while their pods still run. If it fails, Helm changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . "-shrink") | nindent 2 }}
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "raft.command" (dict "root" . "name" "shrink" "command" (concat $command (list "--shrink" "--timeout" "2m"))
      "restartPolicy" "Never" "nodes" .Values.replicas) | nindent 4 }}
{{- end }}
