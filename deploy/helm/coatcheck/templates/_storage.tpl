{{/* The volume for /mnt, given (list . REMOTE CLAIM). For a remote, it holds rclone.conf. */}}
{{- define "coatcheck.storageVolume" -}}
- name: storage
  {{- if index . 1 }}
  secret:
    secretName: {{ required "a remote requires rclone.existingSecret" ((first .).Values.rclone).existingSecret | quote }}
    defaultMode: 0440
  {{- else }}
  persistentVolumeClaim:
    claimName: {{ quote (index . 2) }}
  {{- end }}
{{- end }}

{{/* The environment of a pod with that volume, given (list . REMOTE). */}}
{{- define "coatcheck.storageEnv" -}}
{{ include "coatcheck.jobEnv" (first .) }}
{{- if index . 1 }}
- {name: RCLONE_CONFIG, value: /mnt/rclone.conf}
{{- end }}
{{- end }}

{{/* A claim, unless the values name other storage. Given (list . VALUES NAME). */}}
{{- define "coatcheck.storageClaim" -}}
{{- $values := index . 1 }}
{{- if not (or $values.existingClaim $values.remote) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ index . 2 }}
  {{- include "coatcheck.metadata" (first .) | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with $values.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ $values.size | default "50Gi" }}}
{{- end }}
{{- end }}

{{/* The claim for the agent's spool, or nothing. A primary gets one only on request, because a
claim that is pending, or in a lost zone, would stop its archiving. */}}
{{- define "coatcheck.spoolClaim" -}}
{{- $spool := .Values.archive.spool | default dict }}
{{- $name := include "coatcheck.name" . }}
{{- $wanted := or $spool.existingClaim $spool.className .Values.restore.standby }}
{{- if kindIs "bool" $spool.persistent }}
{{- $wanted = $spool.persistent }}
{{- else if and (not $wanted) (or .Values.archive.remote .Values.archive.existingClaim) }}
{{- $wanted = lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print $name "-spool") }}
{{- end }}
{{- if $wanted }}{{ $spool.existingClaim | default (print $name "-spool") }}{{ end }}
{{- end }}

{{/* Not empty if the cluster is formed from a backup or an archive. */}}
{{- define "coatcheck.restoring" -}}
{{ or .Values.restore.claim .Values.restore.remote .Values.restore.standby "" }}
{{- end }}
