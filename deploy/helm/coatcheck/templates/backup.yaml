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
            - name: backups
              persistentVolumeClaim:
                claimName: {{ .Values.backup.existingClaim | default $name | quote }}
          containers:
            - name: backup
              command:
                - coatcheck
                - --timeout=30000
                - backup
                - /mnt/{{ include "coatcheck.name" . }}
                - --keep={{ .Values.backup.keep }}
                {{- if kindIs "bool" .Values.backup.consistent }}
                - {{ ternary "--consistent" "--no-consistent" .Values.backup.consistent }}
                {{- end }}
              {{- include "coatcheck.container" . | nindent 14 }}
                - {name: backups, mountPath: /mnt}
              resources: {{ toJson .Values.jobResources }}
              env: {{- include "coatcheck.jobEnv" . | nindent 16 }}
{{- if not .Values.backup.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.backup.size }}}
{{- end }}
{{- end }}
