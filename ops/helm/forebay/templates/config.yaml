apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
data:
  forebay.toml: |
    {{- include "forebay.config" . | trim | nindent 4 }}
{{- with .Values.secrets.values }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-values
  labels:
    {{- include "forebay.labels" $ | nindent 4 }}
data:
  {{- range $key, $value := . }}
  {{ quote $key }}: {{ b64enc $value | quote }}
  {{- end }}
{{- end }}
