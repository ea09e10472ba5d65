{{- include "forebay.checkName" . }}
{{- include "forebay.checkAdditions" . }}
{{- include "forebay.checkLogVolume" . }}
{{- if .Values.checkMajority }}
  {{- include "forebay.checkMajority" . }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ include "forebay.pod" . | sha256sum | quote }}
spec:
  serviceName: {{ quote .Release.Name }}
  replicas: {{ .Values.replicas }}
  # The cluster forms only when all nodes are running, so the pods must start in parallel.
  podManagementPolicy: Parallel
  # For up to 30 s, DNS may still give another node the old address of a pod that is already ready.
  minReadySeconds: 35
  selector:
    matchLabels:
      {{- include "forebay.labels" . | nindent 6 }}
  template:
    {{- include "forebay.pod" . | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.log.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.log.size }}
