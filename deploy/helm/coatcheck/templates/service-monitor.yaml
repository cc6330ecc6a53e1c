{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "coatcheck.name" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The alert rules expect job="coatcheck".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "coatcheck.nodeSelector" . | nindent 6 }}
  endpoints:
    - port: http
      interval: {{ quote .Values.serviceMonitor.interval }}
      # A pod keeps its name, but not its address.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - action: replace
          targetLabel: backups
          replacement: {{ .Values.serviceMonitor.backups | default (.Values.backup.enabled | ternary "daily" "none") }}
      {{- with include "coatcheck.tlsSecret" . }}
      scheme: https
      tlsConfig:
        serverName: {{ include "coatcheck.host" $ }}
        ca:
          secret: {name: {{ quote . }}, key: ca.crt}
      {{- end }}
      {{- with .Values.serviceMonitor.existingSecret }}
      basicAuth:
        username: {name: {{ quote . }}, key: username}
        password: {name: {{ quote . }}, key: password}
      {{- end }}
{{- end }}
