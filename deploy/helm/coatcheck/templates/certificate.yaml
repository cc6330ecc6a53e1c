{{- if .Values.tls.certManager.issuerRef }}
{{- $name := include "coatcheck.name" . -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  secretName: {{ include "coatcheck.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.certManager.issuerRef }}
  privateKey: {algorithm: ECDSA, size: 256}
  usages: [digital signature, server auth, client auth]
  uris: ["coatcheck:node"]
  dnsNames:
    - "*.{{ include "coatcheck.domain" . }}"
    - {{ include "coatcheck.host" . }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}
    - localhost # for kubectl port-forward
    {{- range .Values.tls.certManager.dnsNames }}
    - {{ quote . }}
    {{- end }}
{{- end }}
