{{/* The name of the StatefulSet, and the prefix of all other names. */}}
{{- define "coatcheck.name" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains "coatcheck" .Release.Name }}{{ .Release.Name }}
{{- else }}{{ .Release.Name }}-coatcheck
{{- end }}
{{- end }}

{{/* Selects all pods of the release, including those of jobs. */}}
{{- define "coatcheck.releaseSelector" -}}
app.kubernetes.io/name: coatcheck
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "coatcheck.nodeSelector" -}}
{{ include "coatcheck.releaseSelector" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Ends with the labels, so that the caller can add more. */}}
{{- define "coatcheck.metadata" -}}
namespace: {{ quote .Release.Namespace }}
labels:
  {{- include "coatcheck.releaseSelector" . | nindent 2 }}
  app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The host name of the clients' Service. */}}
{{- define "coatcheck.host" -}}
{{ include "coatcheck.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* A node's host name is POD.DOMAIN. */}}
{{- define "coatcheck.domain" -}}
{{ include "coatcheck.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The pods that form the cluster. For a restore, these are all pods. Otherwise
they are the first ones: scaling does not change them, so it restarts no node. */}}
{{- define "coatcheck.founders" -}}
{{- $first := min .Values.replicas .Values.replicationFactor }}
{{- range $i := until (int (empty (include "coatcheck.restoring" .) | ternary $first .Values.replicas)) }}
{{- if $i }},{{ end }}
{{- include "coatcheck.name" $ }}-{{ $i }}.{{ include "coatcheck.domain" $ }}:7410
{{- end }}
{{- end }}

{{/* The numbers of the pods that this upgrade removes, the highest first. */}}
{{- define "coatcheck.surplus" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "coatcheck.name" .) }}
{{- untilStep (int $.Values.replicas) (int .spec.replicas) 1 | reverse | join " " }}
{{- end }}
{{- end }}

{{/* The name of the TLS secret; empty without TLS. */}}
{{- define "coatcheck.tlsSecret" -}}
{{- if .Values.tls.certManager.issuerRef }}{{ include "coatcheck.name" . }}-tls
{{- else }}{{ .Values.tls.existingSecret }}
{{- end }}
{{- end }}

{{- define "coatcheck.adminSecret" -}}
{{ .Values.auth.existingSecret | default (print (include "coatcheck.name" .) "-admin") }}
{{- end }}

{{/* The name of the secret with the password of `default`; empty without one. */}}
{{- define "coatcheck.requirepassSecret" -}}
{{- if .Values.auth.requirepass }}{{ include "coatcheck.name" . }}-requirepass
{{- else }}{{ .Values.auth.requirepassSecret | default "" }}
{{- end }}
{{- end }}

{{/* What all pods share. Ends with the volumes, so that the caller can add more. */}}
{{- define "coatcheck.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
volumes:
  - name: run
    emptyDir: {sizeLimit: 1Mi}
  {{- if .Values.auth.enabled }}
  - name: admin
    secret:
      secretName: {{ include "coatcheck.adminSecret" . | quote }}
      defaultMode: 0440
  {{- end }}
  {{- with include "coatcheck.requirepassSecret" . }}
  - name: requirepass
    secret:
      secretName: {{ quote . }}
      defaultMode: 0440
  {{- end }}
  {{- with include "coatcheck.tlsSecret" . }}
  - name: tls
    secret:
      secretName: {{ quote . }}
      defaultMode: 0440
  {{- end }}
{{- end }}

{{/* What all containers share. Ends with the mounts, so that the caller can add more. */}}
{{- define "coatcheck.container" -}}
image: "{{ required "image.repository is required: build and push the image first (docs/how-to/kubernetes.md)" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: run, mountPath: /run/coatcheck}
  {{- if .Values.auth.enabled }}
  - {name: admin, mountPath: /run/secrets/admin, readOnly: true}
  {{- end }}
  {{- if include "coatcheck.requirepassSecret" . }}
  - {name: requirepass, mountPath: /run/secrets/requirepass, readOnly: true}
  {{- end }}
  {{- if include "coatcheck.tlsSecret" . }}
  - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
  {{- end }}
{{- end }}

{{/* A job's pod template. Ends with the volumes, so that the caller can add more. */}}
{{- define "coatcheck.jobPod" -}}
metadata:
  labels: {{ merge (include "coatcheck.releaseSelector" . | fromYaml) (dict "app.kubernetes.io/component" "job") .Values.podLabels | toJson }}
  {{- with .Values.podAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  restartPolicy: Never
  affinity:
    nodeAffinity: {{ toJson .Values.nodeAffinity }}
  {{- include "coatcheck.pod" . | nindent 2 }}
{{- end }}

{{/* A job cannot be changed, so corrected values need a job with another name. */}}
{{- define "coatcheck.restoreJob" -}}
{{ include "coatcheck.name" . }}-restore-{{ list .Chart.Version .Chart.AppVersion .Values | toJson | sha256sum | trunc 6 }}
{{- end }}

{{/* How a job reaches the cluster. The nodes' certificate has all rights. */}}
{{- define "coatcheck.jobEnv" -}}
- {name: COATCHECK_ENDPOINTS, value: {{ include "coatcheck.founders" . | quote }}}
{{- if include "coatcheck.tlsSecret" . }}
- {name: COATCHECK_CA, value: /run/secrets/tls/ca.crt}
- {name: COATCHECK_CERT, value: /run/secrets/tls/tls.crt}
- {name: COATCHECK_KEY, value: /run/secrets/tls/tls.key}
{{- else if .Values.auth.enabled }}
- {name: COATCHECK_USER, value: admin}
- {name: COATCHECK_PASSWORD_FILE, value: /run/secrets/admin/password}
{{- else if include "coatcheck.requirepassSecret" . }}
- {name: COATCHECK_USER, value: default}
- {name: COATCHECK_PASSWORD_FILE, value: /run/secrets/requirepass/password}
{{- end }}
{{- end }}
