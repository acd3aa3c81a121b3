{{- /* `recover` and `restore`: before the pods start, a job makes one node the only member of a new cluster. */}}
{{- $name := .Release.Name }}
{{- $restore := .Values.restore }}
{{- $survivor := .Values.recover | default dict | dig "node" 0 | int }}
{{- if ne (empty $restore.claim) (empty $restore.file) }}
{{- fail "restoring a backup requires both restore.claim and restore.file" }}
{{- end }}
{{- if and $survivor $restore.file }}
{{- fail "`recover` and `restore` are mutually exclusive: remove the one that has completed" }}
{{- end }}

{{- /* The ConfigMap does not exist until this job has succeeded, so an upgrade can retry a failed install. */}}
{{- if and (or $survivor $restore.file) (include "raft.seesCluster" .) (not (lookup "v1" "ConfigMap" .Release.Namespace $name)) }}
{{- $id := $survivor | default 1 }}
{{- $data := printf "data-%s-%d" $name $id }}
{{- $hasClaim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $data }}
{{- $job := dict "root" . "restartPolicy" "Never" "file" (include "raft.file" (list . dict (list $id))) "offline" true }}
{{- if $survivor }}
{{- if gt $id (int .Values.replicas) }}
{{- fail (printf "recover.node is %d, which is greater than `replicas`" $id) }}
{{- else if not $hasClaim }}
{{- fail (printf "recover.node is %d, but the claim %s does not exist" $id $data) }}
{{- end }}
{{- $command := list "raft-server" "recover" "/data/raft" "--accept-data-loss" }}
{{- $job = merge $job (dict "name" "recover" "command" $command "claims" (dict "data" $data)) }}
{{- else }}
{{- range $other := untilStep 2 10 1 }}
{{- $claim := printf "data-%s-%d" $name $other }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "restoring a backup requires new volumes, but the claim %s exists. If a claim has data, use `recover`, or install without `restore`" $claim) }}
{{- end }}
{{- end }}
{{- $command := list "raft-server" "restore" (print "/backup/" (trimPrefix "/backup/" $restore.file)) "--id" "1" }}
{{- $job = merge $job (dict "name" "restore" "command" $command "claims" (dict "backup" $restore.claim "data" $data)) }}
{{- end }}
{{- if not $hasClaim }}
# Makes Kubernetes create node 1's PVC, so that no deployment tool owns it. The pod never starts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
  {{- include "raft.hook" "pre-install,pre-upgrade" | nindent 2 }}
    helm.sh/hook-weight: "-1"
spec:
  serviceName: {{ $name }}
  ordinals: {start: 1}
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      {{- include "raft.podMetadata" (list . (dict "app" $name) dict) | nindent 6 }}
    spec:
      {{- include "raft.pod" . | nindent 6 }}
      schedulingGates: [{name: never}]
      containers:
        - name: raft
          {{- include "raft.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
  {{- include "raft.claims" . | nindent 2 }}
{{- end }}
---
# `restore` rejects a volume that has data. `recover` rejects an empty one, and keeps the old directory.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . (print "-" $job.name)) | nindent 2 }}
  {{- include "raft.hook" "pre-install,pre-upgrade" | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- include "raft.command" $job | nindent 4 }}
{{- end }}

{{- if and $survivor (include "raft.seesCluster" .) }}
{{- $command := list "raft-client" "get-leader" "--wait" "4m" }}
---
# Makes Helm fail unless the new cluster has a leader. `helm --wait` cannot do this, because the other pods are not ready yet.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "raft.metadata" (list . "-await-leader") | nindent 2 }}
  {{- include "raft.hook" "post-install,post-upgrade" | nindent 2 }}
spec:
  backoffLimit: 0
  template:
    {{- include "raft.command" (dict "root" . "name" "await-leader" "command" $command "restartPolicy" "Never") | nindent 4 }}
{{- end }}
