{{- $name := .Release.Name -}}
# The headless Service gives each pod a DNS name. Names must resolve before pods are ready, because readiness depends on the peers.
apiVersion: v1
kind: Service
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: peer, port: 7001}
    - {name: client, port: 7101}
    - {name: http, port: 7201}
---
# Routes clients to ready nodes.
apiVersion: v1
kind: Service
metadata:
  {{- include "raft.metadata" (list . "-client") | nindent 2 }}
spec:
  selector: {app: {{ $name }}}
  ports: [{name: client, port: 7101}]
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "raft.metadata" (list . "") | nindent 2 }}
spec:
  podSelector: {matchLabels: {app: {{ $name }}}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: {{ $name }}}}}]
    - from: [{podSelector: {matchLabels: {client-of: {{ $name }}}}}]
      ports: [{port: 7101}]
    - ports: [{port: 7101}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
    - ports: [{port: 7201}]
      {{- with .Values.networkPolicy.monitoring }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
