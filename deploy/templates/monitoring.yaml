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
      # The alerts require one job per cluster, with a name that starts with `raft`. Pod names are stable, unlike pod IPs.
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
  {{- .Files.Get "alerts.yaml" | required "alerts.yaml is missing from the chart" | nindent 2 }}
{{- end }}
