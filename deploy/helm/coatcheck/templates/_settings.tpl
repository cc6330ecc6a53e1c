{{/* The settings of coatcheckd that the chart decides. */}}
{{- define "coatcheck.settings" -}}
{{- $host := print "$(POD_NAME)." (include "coatcheck.domain" .) -}}
name: {{ $host }}
zone: $(POD_ZONE)
data: /var/lib/coatcheck/data
admin-socket: /run/coatcheck/admin.sock
listen: "{{ include "coatcheck.any" . }}:7410"
peer-listen: "{{ include "coatcheck.any" . }}:7411"
redis-listen: "{{ include "coatcheck.any" . }}:7412"
http-listen: "{{ include "coatcheck.any" . }}:7413"
redis-cluster-listen: "{{ include "coatcheck.any" . }}:7414"
redis-sentinel-listen: "{{ include "coatcheck.any" . }}:7415"
redis-replica-port: 7416
advertise-client: {{ $host }}:7410
advertise-peer: {{ $host }}:7411
advertise-redis: {{ $host }}:7412
advertise-redis-cluster: {{ $host }}:7414
advertise-redis-sentinel: {{ $host }}:7415
{{- if not (include "coatcheck.restoring" .) }}
founders: {{ include "coatcheck.founders" . }}
join: {{ include "coatcheck.domain" . }}:7410
auto-replace: true
{{- if ne (toString .Values.groups) "auto" }}
initial-groups: {{ .Values.groups }}
{{- end }}
{{- if gt (int .Values.replicas) 1 }}
initial-replicas: {{ .Values.replicationFactor }}
{{- end }}
{{- end }}
{{- if (.Values.http).api }}
{{- $name := include "coatcheck.name" . }}
{{- $short := print $name "." .Release.Namespace }}
{{- $names := list $name $short (print $short ".svc") (include "coatcheck.host" .) }}
http-api: true
http-console: {{ .Values.http.console | default false }}
http-names: {{ concat $names (.Values.http.names | default list) | join "," | quote }}
{{- end }}
{{- if .Values.auth.enabled }}
initial-admin-password-file: /run/secrets/admin/password
{{- end }}
{{- if include "coatcheck.requirepassSecret" . }}
requirepass-file: /run/secrets/requirepass/password
{{- end }}
{{- if include "coatcheck.tlsSecret" . }}
tls-cert: /run/secrets/tls/tls.crt
tls-key: /run/secrets/tls/tls.key
tls-ca: /run/secrets/tls/ca.crt
{{- else }}
insecure: true
{{- end }}
{{- if and .Values.serviceMonitor.enabled (not .Values.serviceMonitor.existingSecret) }}
metrics-open: true
{{- end }}
{{- end }}

{{- define "coatcheck.any" }}{{ ternary "[::]" "0.0.0.0" .Values.ipv6 }}{{ end }}

{{/* The chart's and the user's settings, as environment variables. */}}
{{- define "coatcheck.settingsEnv" -}}
{{- $all := include "coatcheck.settings" . | fromYaml }}
{{- range $key, $value := .Values.settings }}
{{- if hasKey $all $key }}
{{- fail (printf "settings.%s: the chart sets this itself" $key) }}
{{- end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- range $key, $value := $all }}
- name: COATCHECKD_{{ $key | upper | replace "-" "_" }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}
