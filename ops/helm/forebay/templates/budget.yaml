apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # Without this policy, pods that never become ready would block draining their machines.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "forebay.labels" . | nindent 6 }}
