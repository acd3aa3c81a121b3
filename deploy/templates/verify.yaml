{{- $command := list "raft-client" "bench" "--verify" "--no-files" "--duration" .Values.verify.duration "--rate" (int .Values.verify.rate | toString) -}}
# Writes keys, reads them all back, and deletes them. The job fails if the cluster has lost an acknowledged write or applied one twice.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . "-verify") | nindent 2 }}
  annotations: {helm.sh/hook: test}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    {{- include "raft.command" (dict "root" . "name" "verify" "command" $command "restartPolicy" "Never") | nindent 4 }}
