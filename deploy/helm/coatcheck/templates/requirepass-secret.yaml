{{- with .Values.auth.requirepass }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "coatcheck.requirepassSecret" $ }}
  {{- include "coatcheck.metadata" $ | nindent 2 }}
data:
  password: {{ b64enc . | quote }}
{{- end }}
