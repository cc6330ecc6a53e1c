apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "coatcheck.name" . }}
  {{- include "coatcheck.metadata" . | nindent 2 }}
spec:
  # In a cluster of any size, two nodes may be the majority of a group.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "coatcheck.nodeSelector" . | nindent 6 }}
