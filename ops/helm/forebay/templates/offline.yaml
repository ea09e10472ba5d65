{{- with .Values.offline.args -}}
{{- $node := printf "%s-%d" $.Release.Name (int $.Values.offline.node) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-offline
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        # The Services and the PodDisruptionBudget must not select this pod.
        app.kubernetes.io/name: forebay-offline
        app.kubernetes.io/instance: {{ quote $.Release.Name }}
        {{- include "forebay.more" $.Values.podLabels | nindent 8 }}
      annotations: {{ toJson $.Values.podAnnotations }}
    spec:
      restartPolicy: Never
      affinity: {{ pick ($.Values.affinity | default dict) "nodeAffinity" | toJson }}
      containers:
        - args: {{ concat . (list "--config" "/etc/forebay/forebay.toml") | toJson }}
          env:
            - {name: POD_NAME, value: {{ $node }}}
            {{- include "forebay.more" $.Values.env | nindent 12 }}
          {{- include "forebay.container" $ | nindent 10 }}
      {{- include "forebay.podSettings" $ | nindent 6 }}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $node }}}
        {{- include "forebay.volumes" $ | nindent 8 }}
{{- end }}
