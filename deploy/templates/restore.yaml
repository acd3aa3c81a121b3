{{- $restore := .Values.restore }}
{{- if ne (empty $restore.claim) (empty $restore.file) }}
{{- fail "a start from a backup needs both restore.claim and restore.file" }}
{{- end }}
{{- if and $restore.file .Release.IsInstall }}
{{- range $id := untilStep 2 10 1 }}
{{- $claim := printf "data-%s-%d" $.Release.Name $id }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "a start from a backup needs new volumes, but the claim %s exists: delete the old claims, or install without `restore`" $claim) }}
{{- end }}
{{- end }}
{{- $data := printf "data-%s-1" .Release.Name }}
{{- $command := list "raft-server" "restore" (print "/backup/" (trimPrefix "/backup/" $restore.file)) "--id" "1" -}}
# The StatefulSet finds this claim by its name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $data }}
  labels: {app: {{ .Release.Name }}}
  # Without a policy, Helm would delete an existing claim of this name. No event matches this policy.
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: never}
spec:
  {{- include "raft.claim" . | nindent 2 }}
---
# Makes node 1 the only member of a new cluster. The command refuses a volume with data.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . "-restore") | nindent 2 }}
  annotations: {helm.sh/hook: pre-install, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  backoffLimit: 0
  template:
    {{- include "raft.command" (dict "root" . "name" "restore" "command" $command "restartPolicy" "Never" "nodes" 1 "offline" true
      "claims" (dict "backup" $restore.claim "data" $data)) | nindent 4 }}
{{- end }}
