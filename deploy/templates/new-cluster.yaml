{{- /* `recover` and `restore`: before the pods start, a job makes one node the only member of a new cluster. */}}
{{- $name := .Release.Name }}
{{- $restore := .Values.restore }}
{{- $survivor := .Values.recover | default dict | dig "node" 0 | int }}
{{- if ne (empty $restore.claim) (empty $restore.file) }}
{{- fail "a start from a backup needs both restore.claim and restore.file" }}
{{- end }}
{{- if and $survivor $restore.file }}
{{- fail "`recover` and `restore` exclude each other: remove the one that is done" }}
{{- end }}

{{- /* The ConfigMap is missing until such a job has succeeded, so an upgrade can repeat a failed installation. */}}
{{- if and (or $survivor $restore.file) (include "raft.seesCluster" .) (not (lookup "v1" "ConfigMap" .Release.Namespace $name)) }}
{{- $id := $survivor | default 1 }}
{{- $data := printf "data-%s-%d" $name $id }}
{{- $hasClaim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace $data }}
{{- $job := dict "root" . "restartPolicy" "Never" "file" (include "raft.file" (list . (list $id))) "offline" true }}
{{- if $survivor }}
{{- if gt $id (int .Values.replicas) }}
{{- fail (printf "recover.node is %d, but `replicas` ends before this node" $id) }}
{{- else if not $hasClaim }}
{{- fail (printf "recover.node is %d, but the claim %s does not exist" $id $data) }}
{{- end }}
{{- $command := list "raft-server" "recover" "/data/raft" "--accept-data-loss" }}
{{- $job = merge $job (dict "name" "recover" "command" $command "claims" (dict "data" $data)) }}
{{- else }}
{{- range $other := untilStep 2 10 1 }}
{{- $claim := printf "data-%s-%d" $name $other }}
{{- if lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim }}
{{- fail (printf "a start from a backup needs new volumes, but the claim %s exists. If a claim has data, use `recover`, or install without `restore`" $claim) }}
{{- end }}
{{- end }}
{{- $command := list "raft-server" "restore" (print "/backup/" (trimPrefix "/backup/" $restore.file)) "--id" "1" }}
{{- $job = merge $job (dict "name" "restore" "command" $command "claims" (dict "backup" $restore.claim "data" $data)) }}
{{- end }}
{{- if not $hasClaim }}
# Lets Kubernetes create the claim of node 1, so that no tool owns this claim. The pod never starts.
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
# `restore` refuses a volume with data. `recover` refuses one without data, and keeps the old directory.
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
# Lets Helm fail unless the new cluster has a leader. `helm --wait` cannot do this, because the other pods are not ready yet.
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
