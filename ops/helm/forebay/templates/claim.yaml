{{- if and (include "forebay.outClaim" .) (not .Values.storage.out.existingClaim) -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "forebay.outClaim" . }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
  annotations:
    # Keep the claim on uninstall, because it contains the delivered files.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteMany]
  {{- with .Values.storage.out.class }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.storage.out.size }}
{{- end }}
