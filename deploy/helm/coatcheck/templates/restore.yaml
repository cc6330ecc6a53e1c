{{- if .Values.restore.claim -}}
# While `restore` is set, the nodes do not form a cluster by themselves.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "coatcheck.restoreJob" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  template:
    {{- include "coatcheck.jobPod" . | nindent 4 }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ quote .Values.restore.claim }}
      containers:
        - name: restore
          command:
            - sh
            - -ec
            - |
              if [ ! -e "/mnt/$1/manifest" ]; then
                echo "restore.directory: $1 is not a backup. The volume has:"
                find /mnt -maxdepth 3 -name manifest -printf '%h\n' | cut -c 6-
                exit 1
              fi
              until coatcheck health; do sleep 2; done
              coatcheck --timeout=30000 cluster init --for-restore --groups={{ .Values.groups }}
                {{- if gt (int .Values.replicas) 1 }} --replicas={{ .Values.replicationFactor }}{{ end }}
              exec coatcheck --timeout=30000 restore "/mnt/$1"
            - restore
            - {{ quote .Values.restore.directory }}
          {{- include "coatcheck.container" . | nindent 10 }}
            - {name: backups, mountPath: /mnt, readOnly: true}
          resources: {{ toJson .Values.jobResources }}
          env: {{- include "coatcheck.jobEnv" . | nindent 12 }}
{{- end }}
