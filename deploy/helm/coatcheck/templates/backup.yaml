{{- if .Values.backup.enabled }}
{{- $name := print (include "coatcheck.name" .) "-backup" -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: {{ int .Values.backup.deadlineSeconds }}
      template:
        {{- include "coatcheck.jobPod" . | nindent 8 }}
            {{- include "coatcheck.storageVolume" (list . .Values.backup.remote (.Values.backup.existingClaim | default $name)) | nindent 12 }}
          containers:
            - name: backup
              command:
                - coatcheck
                - --timeout=30000
                - backup
                - {{ .Values.backup.remote | default (print "/mnt/" (include "coatcheck.name" .)) | quote }}
                - --keep={{ .Values.backup.keep }}
                {{- if kindIs "bool" .Values.backup.consistent }}
                - {{ ternary "--consistent" "--no-consistent" .Values.backup.consistent }}
                {{- end }}
              {{- include "coatcheck.container" . | nindent 14 }}
                - {name: storage, mountPath: /mnt}
              resources: {{ toJson .Values.jobResources }}
              env: {{- include "coatcheck.storageEnv" (list . .Values.backup.remote) | nindent 16 }}
{{- include "coatcheck.storageClaim" (list . .Values.backup $name) }}
{{- end }}
