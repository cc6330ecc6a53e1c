{{- if include "coatcheck.surplus" . -}}
# Removes nodes from the cluster before the upgrade deletes their pods. If this
# fails, so does the upgrade, and all pods stay.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "coatcheck.name" . }}-scale-down
  {{- include "coatcheck.metadata" . | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  template:
    {{- include "coatcheck.jobPod" . | nindent 4 }}
      containers:
        - name: scale-down
          command:
            - sh
            - -ec
            - |
              for number in {{ include "coatcheck.surplus" . }}; do
                node={{ include "coatcheck.name" . }}-$number.{{ include "coatcheck.domain" . }}
                # 1: no member has this name, as after an earlier attempt.
                coatcheck --timeout=30000 node remove "$node" --wait || [ $? = 1 ]
              done
          {{- include "coatcheck.container" . | nindent 10 }}
          resources: {{ toJson .Values.jobResources }}
          env: {{- include "coatcheck.jobEnv" . | nindent 12 }}
{{- end }}
