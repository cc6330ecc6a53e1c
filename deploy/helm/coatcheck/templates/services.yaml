# For clients: any node that serves.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coatcheck.name" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "coatcheck.nodeSelector" . | nindent 4 }}
  ports:
    - {name: client, port: 7410}
    - {name: redis, port: 7412}
    - {name: redis-sentinel, port: 7415}
    {{- if (.Values.http).api }}
    - {name: http, port: 7413}
    {{- end }}
---
# A host name for each node. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "coatcheck.name" . }}-nodes
  {{- include "coatcheck.metadata" . | nindent 2 }}
    app.kubernetes.io/component: node
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "coatcheck.nodeSelector" . | nindent 4 }}
  ports:
    - {name: client, port: 7410}
    - {name: peer, port: 7411}
    - {name: redis, port: 7412}
    - {name: http, port: 7413}
    - {name: redis-cluster, port: 7414}
    - {name: redis-sentinel, port: 7415}
