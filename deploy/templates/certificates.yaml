{{- with .Values.tls.issuer }}
{{- $name := $.Release.Name }}
{{- $cluster := (include "raft.settings" $ | fromYaml).tls.name -}}
# All nodes share this certificate. It names as many nodes as `replicas` allows, so that new nodes need no new certificate.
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
    # Other gRPC clients check the host name.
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
