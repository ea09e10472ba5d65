apiVersion: v1
kind: Service
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after it reaches its peers, so their names must resolve before then.
  publishNotReadyAddresses: true
  selector:
    {{- include "forebay.labels" . | nindent 4 }}
  ports:
    - {name: https, port: 8420, targetPort: https}
    - {name: peers, port: 8421, targetPort: peers}
{{- with include "forebay.postPorts" . | splitList " " | compact }}
---
# HTTP clients send records to this Service. Unlike the one above, it routes only to ready pods.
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
