apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node is ready only after it has found the others, so their names must resolve before that.
  publishNotReadyAddresses: true
  selector:
    {{- include "forebay.labels" . | nindent 4 }}
  ports:
    - {name: https, port: 8420, targetPort: https}
    - {name: peers, port: 8421, targetPort: peers}
{{- with include "forebay.postPorts" . | splitList " " | compact }}
---
# Senders post here. Unlike the Service above, this one leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-posts
  labels:
    {{- include "forebay.labels" $ | nindent 4 }}
spec:
  selector:
    {{- include "forebay.labels" $ | nindent 4 }}
  ports:
    {{- range . }}
    - {name: posts-{{ . }}, port: {{ . }}, targetPort: posts-{{ . }}}
    {{- end }}
{{- end }}
