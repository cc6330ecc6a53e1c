{{- if or .Values.restore.claim .Values.restore.remote -}}
# While `restore` is set, the nodes do not form a cluster by themselves.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "coatcheck.restoreJob" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  template:
    {{- include "coatcheck.jobPod" . | nindent 4 }}
        {{- include "coatcheck.storageVolume" (list . .Values.restore.remote .Values.restore.claim) | nindent 8 }}
      containers:
        - name: restore
          command:
            - sh
            - -ec
            - |
              {{- if not (or .Values.restore.remote .Values.restore.at) }}
              if [ ! -e "$1/manifest" ]; then
                echo "restore.directory: ${1#/mnt/} is not a backup. The volume has:"
                find /mnt -maxdepth 3 -name manifest -printf '%h\n' | cut -c 6-
                exit 1
              fi
              {{- end }}
              until coatcheck health; do sleep 2; done
              coatcheck --timeout=30000 cluster init --for-restore
                {{- if ne (toString .Values.groups) "auto" }} --groups={{ .Values.groups }}{{ end }}
                {{- if gt (int .Values.replicas) 1 }} --replicas={{ .Values.replicationFactor }}{{ end }}
              exec coatcheck --timeout=30000 restore "$@"
            - restore
            - {{ .Values.restore.remote | default (print "/mnt/" .Values.restore.directory) | quote }}
            {{- range $option := list "at" "timeline" }}
            {{- with get $.Values.restore $option }}
            - {{ print "--" $option "=" . | quote }}
            {{- end }}
            {{- end }}
            {{- range .Values.restore.overrides }}
            - {{ quote . }}
            {{- end }}
          {{- include "coatcheck.container" . | nindent 10 }}
            - {name: storage, mountPath: /mnt, readOnly: true}
          resources: {{ toJson .Values.jobResources }}
          env: {{- include "coatcheck.storageEnv" (list . .Values.restore.remote) | nindent 12 }}
{{- end }}
