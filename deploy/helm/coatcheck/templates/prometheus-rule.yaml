{{- if .Values.serviceMonitor.enabled -}}
{{- $name := include "coatcheck.name" . -}}
# The rule that needs the size of this release. All others are in
# deploy/monitoring/alerts.yml, which serves any number of releases.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: coatcheck-release
      rules:
        - alert: CoatcheckPodsMissing
          expr: >
            (sum(up{namespace="{{ .Release.Namespace }}", service="{{ $name }}-nodes"}) or vector(0))
            < {{ int .Values.replicas }}
          for: 10m
          labels:
            severity: critical
            namespace: {{ quote .Release.Namespace }}
            service: {{ $name }}-nodes
          annotations:
            summary: "{{ $name }}: {{ `{{ $value }}` }} of {{ int .Values.replicas }} pods answer Prometheus"
            description: "see `kubectl describe pods` for pods that are pending or crash"
{{- end }}
