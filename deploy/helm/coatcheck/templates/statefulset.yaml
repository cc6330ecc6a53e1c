{{- $name := include "coatcheck.name" . }}
{{- $scheme := empty (include "coatcheck.tlsSecret" .) | ternary "HTTP" "HTTPS" }}
{{- $nodes := dict "matchLabels" (include "coatcheck.nodeSelector" . | fromYaml) }}
{{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $nodes -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-nodes
  # No node gets ready without the others. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector: {{ toJson $nodes }}
  template:
    metadata:
      labels: {{ merge (dict) $nodes.matchLabels .Values.podLabels | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "coatcheck.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 90
      affinity:
        nodeAffinity: {{ toJson .Values.nodeAffinity }}
        {{- if eq .Values.antiAffinity "required" }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ toJson $apart }}
        {{- else if eq .Values.antiAffinity "preferred" }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{ toJson $apart }}
        {{- end }}
      {{- if ne .Values.zones.spread "none" }}
      topologySpreadConstraints:
        - topologyKey: {{ quote .Values.zones.topologyKey }}
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.zones.spread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: {{ toJson $nodes }}
      {{- end }}
      containers:
        - name: coatcheck
          command: [coatcheckd]
          {{- include "coatcheck.container" . | nindent 10 }}
            - {name: data, mountPath: /var/lib/coatcheck}
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: client, containerPort: 7410}
            - {name: peer, containerPort: 7411}
            - {name: redis, containerPort: 7412}
            - {name: http, containerPort: 7413}
            - {name: redis-cluster, containerPort: 7414}
            - {name: redis-sentinel, containerPort: 7415}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['{{ .Values.zones.podLabel }}']"}
            - name: COATCHECK_ENDPOINTS
              value: unix:/run/coatcheck/admin.sock
            {{- include "coatcheck.settingsEnv" . | trim | nindent 12 }}
          # A new pod counts for updates and evictions only once its replicas
          # have caught up. Copying them may take a day.
          startupProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 43200
          # From then on it stays in the Service while it can serve clients.
          readinessProbe:
            httpGet: {path: /servingz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Hand over leaderships while the Service forgets the pod. Stopping
            # never changes membership, and goes on if the drain is rejected.
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - sleep 3; exec coatcheck node drain self --wait=60s
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
