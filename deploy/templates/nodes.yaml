{{- $name := .Release.Name }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $name) }}
{{- fail "invalid release name: it must start with a letter, and contain at most 40 letters, digits and hyphens" }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
data:
  cluster.yaml: |
    {{- include "raft.wholeFile" . | nindent 4 }}
---
# A three-node cluster tolerates one failure, so only one pod at a time may be evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: {{ $name }}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  ordinals: {start: 1}
  # A node cannot become ready without its peers, so the pods must start in parallel.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      {{- $settings := include "raft.settings" . | fromYaml }}
      {{- /* A node reads its priority at startup. */}}
      {{- range $id, $node := .Values.nodes }}{{ with $node.priority }}{{ $_ := set $settings (print "priority-" $id) . }}{{ end }}{{ end }}
      {{- $checksum := omit $settings "access" | toJson | sha256sum | trunc 16 }}
      # A configuration change restarts the pods. Membership and permission changes apply without a restart.
      {{- include "raft.podMetadata" (list . (dict "app" $name) (dict "checksum" $checksum)) | nindent 6 }}
    spec:
      {{- include "raft.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- if .Values.separateMachines }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: {{ $name }}}}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: {{ $name }}}}
      containers:
        - name: raft
          args: [--join, --log-format, json]
          {{- include "raft.container" . | nindent 10 }}
            - {name: RAFT_EXIT_FILE, value: /dev/termination-log}
            - name: RAFT_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
          ports:
            - {name: peer, containerPort: 7001}
            - {name: client, containerPort: 7101}
            - {name: http, containerPort: 7201}
          # Rolling updates ignore the disruption budget, so the pod itself waits until it is safe to stop.
          lifecycle:
            preStop:
              exec:
                command: [raft-client, health, --can-stop, --allow-shutdown, --timeout, {{ int .Values.terminationGracePeriodSeconds }}s,
                  --config, /etc/raft/cluster.yaml, --endpoints, "localhost:7101"]
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
            terminationGracePeriodSeconds: 10
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 2}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/raft, readOnly: true}
            - {name: certs, mountPath: /etc/raft-certs, readOnly: true}
            - {name: admin, mountPath: /etc/raft-admin, readOnly: true}
            {{- $root := .Values.rootPassword | default dict }}
            {{- if $root.secret }}
            - {name: root, mountPath: /etc/raft-root, readOnly: true}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: certs, secret: {secretName: {{ include "raft.secret" . }}}}
        - {{ include "raft.admin" . }}
        {{- with $root.secret }}
        - {name: root, secret: {secretName: {{ quote . }}, items: [{key: {{ $root.key | default "password" | quote }}, path: password}]}}
        {{- end }}
  {{- include "raft.claims" . | nindent 2 }}
