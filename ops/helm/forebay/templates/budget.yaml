apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # Otherwise pods that never get ready would block the drain of their machines.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "forebay.labels" . | nindent 6 }}
