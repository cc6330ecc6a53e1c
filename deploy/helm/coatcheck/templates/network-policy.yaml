{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "coatcheck.name" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "coatcheck.nodeSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7411}]
      from:
        - podSelector:
            matchLabels: {{- include "coatcheck.nodeSelector" . | nindent 14 }}
    - ports: [{port: 7410}, {port: 7412}, {port: 7413}, {port: 7414},
              {port: 7415}, {port: 7416}, {port: 7417}]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels: {{- include "coatcheck.releaseSelector" $ | nindent 14 }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
