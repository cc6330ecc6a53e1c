{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "coatcheck.adminSecret" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
  annotations:
    # The volumes outlive the release, so their password must too.
    helm.sh/resource-policy: keep
data:
  password: {{ dig "data" "password" (randAlphaNum 32 | b64enc) $existing | quote }}
{{- end }}
