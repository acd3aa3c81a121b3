{{- with .Values.tls.issuer }}
{{- $name := $.Release.Name }}
{{- $cluster := (include "raft.settings" $ | fromYaml).tls.name -}}
# All nodes share this certificate. It covers the maximum value of `replicas`, so scaling up does not require a new one.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "raft.metadata" (list $ "") | nindent 2 }}
spec:
  secretName: {{ include "raft.secret" $ }}
  issuerRef: {{ toJson . }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]
  # Nodes warn 30 days before a certificate expires.
  duration: 2160h
  renewBefore: 1080h
  dnsNames:
    - any.{{ $cluster }}.raft-node.internal
    {{- range $id := untilStep 1 10 1 }}
    - n{{ $id }}.{{ $cluster }}.raft-node.internal
    {{- end }}
    # Third-party gRPC clients verify the hostname.
    - "*.{{ $name }}{{ include "raft.domain" $ }}"
    - {{ $name }}-client.{{ $.Release.Namespace }}.svc
    - {{ $name }}-client{{ include "raft.domain" $ }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "raft.metadata" (list $ "-admin") | nindent 2 }}
spec:
  secretName: {{ $name }}-admin
  issuerRef: {{ toJson . }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, client auth]
  duration: 2160h
  renewBefore: 1080h
  dnsNames: [admin.{{ $cluster }}.raft-client.internal]
{{- end }}
