{{- $monitor := .Values.serviceMonitor | default dict }}
{{- if $monitor.enabled }}
{{- if and (fromToml .Values.config | dig "node" "readToken" "") (not $monitor.readTokenSecret) }}
  {{- fail "serviceMonitor.readTokenSecret is required, because the TOML sets node.readToken" }}
{{- end -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ quote .Release.Name }}
  labels:
    {{- mustMerge (include "forebay.labels" . | fromYaml) ($monitor.labels | default dict) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "forebay.labels" . | nindent 6 }}
  # Each pod needs its own endpoint, because each certificate is issued for one pod.
  endpoints:
    {{- range until (int .Values.replicas) }}
    {{- $pod := printf "%s-%d" $.Release.Name . }}
    - port: https
      scheme: https
      interval: {{ $monitor.interval | default "15s" | quote }}
      tlsConfig:
        serverName: {{ $pod }}
        ca:
          secret: {name: {{ include "forebay.tlsSecret" $ }}, key: ca.crt}
      {{- with $monitor.readTokenSecret }}
      authorization:
        credentials: {name: {{ quote . }}, key: token}
      {{- end }}
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_name], regex: {{ $pod }}}
        # The rules distinguish gateways by a job that starts with "forebay", and nodes by their instance,
        # which must therefore stay the same when a pod gets a new address.
        - {action: replace, targetLabel: job, replacement: forebay-{{ $.Release.Namespace }}-{{ $.Release.Name }}}
        - {action: replace, targetLabel: instance, replacement: {{ $pod }}}
    {{- end }}
{{- end }}
