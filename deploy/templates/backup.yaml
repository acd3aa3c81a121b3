{{- with .Values.backup.claim }}
{{- $command := list "raft-client" "backup" "/backup" "--keep" (int $.Values.backup.keep | toString) -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "raft.metadata" (list $ "-backup") | nindent 2 }}
spec:
  schedule: {{ quote $.Values.backup.schedule }}
  # A job that cannot start must not block later backups.
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      template:
        {{- include "raft.command" (dict "root" $ "name" "backup" "command" $command "restartPolicy" "Never" "claims" (dict "backup" .)) | nindent 8 }}
{{- end }}
