{{- $labels := merge (dict) .Values.monitoring.labels (dict "app" .Release.Name) }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: {{ .Release.Name }}, labels: {{ toJson $labels }}}
spec:
  selector: {matchLabels: {app: {{ .Release.Name }}}}
  podMetricsEndpoints:
    - port: http
      # The alerts need a job for each cluster, whose name begins with `raft`. The name of a pod outlasts its address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: raft/{{ .Release.Namespace }}/{{ .Release.Name }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: {{ .Release.Name }}, labels: {{ toJson $labels }}}
spec:
  {{- .Files.Get "alerts.yaml" | required "the chart lacks alerts.yaml" | nindent 2 }}
{{- end }}
