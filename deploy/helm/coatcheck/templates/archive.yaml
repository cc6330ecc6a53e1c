{{- if (.Values.archive).enabled }}
{{- $name := print (include "coatcheck.name" .) "-archive" }}
{{- $spoolClaim := include "coatcheck.spoolClaim" . }}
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
        {{- if $spoolClaim }}
        - {name: spool, persistentVolumeClaim: {claimName: {{ quote $spoolClaim }}}}
        {{- else }}
        - {name: spool, emptyDir: {}}
        {{- end }}
      containers:
        - name: archive
          command:
            - sh
            - -ec
            - |
              until coatcheck --timeout=30000 archive start ${3:+--every="$3"}; do
                case $? in
                  3) sleep 2 ;; # the cluster has not formed yet
                  4) break ;; # a standby uses its primary's settings
                  *) exit 1 ;;
                esac
              done
              exec coatcheck archive run "$1" ${2:+--keep="$2"} $4
            - archive
            - {{ .Values.archive.remote | default (print "/mnt/" $name) | quote }}
            - {{ .Values.archive.keep | default "" | quote }}
            - {{ .Values.archive.every | default "" | quote }}
            - {{ .Values.archive.overrides | default list | join " " | quote }}
          {{- include "coatcheck.container" . | nindent 10 }}
            - {name: storage, mountPath: /mnt}
            - {name: spool, mountPath: /var/lib/coatcheck}
          resources: {{ toJson .Values.jobResources }}
          env: {{- include "coatcheck.storageEnv" (list . .Values.archive.remote) | nindent 12 }}
            # On a standby, the agent downloads files here.
            - {name: TMPDIR, value: /var/lib/coatcheck}
{{- include "coatcheck.storageClaim" (list . .Values.archive $name) }}
{{- if $spoolClaim }}
{{- $spool := merge (dict) (.Values.archive.spool | default dict) (dict "size" "10Gi" "className" .Values.storage.className) }}
{{- include "coatcheck.storageClaim" (list . $spool $spoolClaim) }}
{{- end }}
{{- end }}
