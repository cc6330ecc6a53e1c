{{- if (.Values.archive).enabled }}
{{- $name := print (include "coatcheck.name" .) "-archive" }}
{{- $pod := include "coatcheck.jobPod" . | fromYaml }}
{{- $selector := merge (dict "app.kubernetes.io/component" "archive") (include "coatcheck.releaseSelector" . | fromYaml) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  # The agent must not prune an archive that is being restored.
  replicas: {{ empty (or .Values.restore.claim .Values.restore.remote) | ternary 1 0 }}
  strategy: {type: Recreate}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata: {{ merge (dict "labels" $selector) $pod.metadata | toJson }}
    spec:
      affinity: {{ toJson $pod.spec.affinity }}
      {{- include "coatcheck.pod" . | nindent 6 }}
        {{- include "coatcheck.storageVolume" (list . .Values.archive.remote (.Values.archive.existingClaim | default $name)) | nindent 8 }}
      containers:
        - name: archive
          command:
            - sh
            - -ec
            - |
              # A standby refuses this, and uses its primary's settings.
              coatcheck --timeout=30000 archive start ${3:+--every="$3"} || [ $? = 4 ]
              exec coatcheck archive run "$1" ${2:+--keep="$2"}
            - archive
            - {{ .Values.archive.remote | default (print "/mnt/" $name) | quote }}
            - {{ .Values.archive.keep | default "" | quote }}
            - {{ .Values.archive.every | default "" | quote }}
          {{- include "coatcheck.container" . | nindent 10 }}
            - {name: storage, mountPath: /mnt}
          resources: {{ toJson .Values.jobResources }}
          env: {{- include "coatcheck.storageEnv" (list . .Values.archive.remote) | nindent 12 }}
{{- include "coatcheck.storageClaim" (list . .Values.archive $name) }}
{{- end }}
