{{- $name := .Release.Name }}
{{- /* Helm would adopt an object that is being deleted, and report a release whose pods never start. */}}
{{- $statefulSet := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $deployment := lookup "apps/v1" "Deployment" .Release.Namespace (print $name "-members") }}
{{- $cronJob := lookup "batch/v1" "CronJob" .Release.Namespace (print $name "-backup") }}
{{- range list $statefulSet $deployment $cronJob }}
{{- if dig "metadata" "deletionTimestamp" "" . }}
{{- $hint := "Retry once its pods are gone. A pod on a dead machine remains until you taint the machine with node.kubernetes.io/out-of-service" }}
{{- fail (printf "the %s %s is being deleted. %s" .kind .metadata.name $hint) }}
{{- end }}
{{- end }}
{{- with lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $present := index .data "cluster.yaml" | fromYaml | dig "cluster" "name" "" }}
{{- if ne $present (include "raft.settings" $ | fromYaml).cluster.name }}
{{- fail (printf "the cluster `%s` cannot be given another name: run `helm uninstall` before using `recover` or `restore`" $present) }}
{{- end }}
{{- end }}
{{- $pod := include "raft.command" (dict "root" . "name" "check" "command" (list "raft-server" "certs") "restartPolicy" "Never"
  "file" (include "raft.wholeFile" .) "offline" true) -}}
# Validates the new cluster file with the new image before any running pod sees it. If the job fails, Helm changes nothing.
# `certs` is only used to parse the file: the certificates are discarded with the pod.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . (print "-check-" (sha256sum $pod | trunc 6))) | nindent 2 }}
  {{- include "raft.hook" "pre-upgrade" | nindent 2 }}
    helm.sh/hook-weight: "-2"
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 600
  template:
    {{- $pod | nindent 4 }}
