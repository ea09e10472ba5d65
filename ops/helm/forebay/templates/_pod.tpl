{{/* The name is not "forebay", because ops/kubernetes/forebay.yaml selects every pod with that name. */}}
{{- define "forebay.labels" -}}
app.kubernetes.io/name: forebay-node
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "forebay.tokenSecret" -}}
{{ .Values.secrets.token | default (print .Release.Name "-token") | quote }}
{{- end }}

{{- define "forebay.tlsSecret" -}}
{{ .Values.secrets.tls | default (print .Release.Name "-tls") | quote }}
{{- end }}

{{/* forebay.pod is the template of a node's pod. */}}
{{- define "forebay.pod" -}}
metadata:
  labels:
    {{- include "forebay.labels" . | nindent 4 }}
    {{- include "forebay.more" .Values.podLabels | nindent 4 }}
  annotations:
    {{- include "forebay.more" .Values.podAnnotations | nindent 4 }}
    {{- if .Values.restartOnChange }}
    checksum/config: {{ include "forebay.config" . | sha256sum | quote }}
    checksum/secrets: {{ toJson .Values.secrets.values | sha256sum | quote }}
    {{- end }}
spec:
  # The grace period must be longer than node.stopTimeout.
  terminationGracePeriodSeconds: {{ include "forebay.gracePeriod" . }}
  affinity:
    {{- include "forebay.more" .Values.affinity | nindent 4 }}
    {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
    podAntiAffinity:
      # Run each node on its own machine, so that one failure cannot take down two nodes.
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "forebay.labels" . | nindent 14 }}
    {{- end }}
  topologySpreadConstraints:
    {{- with .Values.topologySpreadConstraints }}
    {{- include "forebay.more" . | nindent 4 }}
    {{- else }}
    # ScheduleAnyway also allows machines that have no zone label.
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels:
          {{- include "forebay.labels" . | nindent 10 }}
    {{- end }}
  containers:
    - args: [run, --config, /etc/forebay/forebay.toml]
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        # The remaining variables are for commands that you run with `kubectl exec`.
        - name: FOREBAY_ADDR
          value: https://127.0.0.1:8420
        - name: FOREBAY_CA
          value: /etc/forebay-tls/ca.crt
        - name: FOREBAY_TOKEN
          valueFrom:
            secretKeyRef:
              name: {{ include "forebay.tokenSecret" . }}
              key: token
        {{- include "forebay.more" .Values.env | nindent 8 }}
      ports:
        - {name: https, containerPort: 8420}
        - {name: peers, containerPort: 8421}
        {{- range include "forebay.postPorts" . | splitList " " | compact }}
        - {name: posts-{{ . }}, containerPort: {{ . }}}
        {{- end }}
      # The port responds even while a node is replaying its log or waiting for other nodes.
      startupProbe:
        httpGet: {path: /-/healthy, port: https, scheme: HTTPS}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 60
      livenessProbe:
        httpGet: {path: /-/healthy, port: https, scheme: HTTPS}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /-/ready, port: https, scheme: HTTPS}
        periodSeconds: 5
        timeoutSeconds: 3
      {{- include "forebay.container" . | nindent 6 }}
  {{- include "forebay.podSettings" . | nindent 2 }}
  volumes:
    {{- include "forebay.volumes" . | nindent 4 }}
{{- end }}

{{/* forebay.gracePeriod is node.stopTimeout in seconds, plus 25. */}}
{{- define "forebay.gracePeriod" -}}
{{- $timeout := fromToml .Values.config | dig "node" "stopTimeout" "30s" | toString }}
{{- if not (regexMatch "^([0-9]+[hms])+$" $timeout) }}
  {{- fail "config: node.stopTimeout must be written in whole hours, minutes or seconds, such as \"90s\", because the pods' grace period is derived from it" }}
{{- end }}
{{- $start := toDate "2006-01-02" "2000-01-01" }}
{{- sub (mustDateModify $timeout $start | unixEpoch) (unixEpoch $start) | add 25 }}
{{- end }}

{{/*
The remaining templates are shared by the nodes and the offline Job. After `helm upgrade --reuse-values`
from an older chart, the newer values are missing, so each template must work without them.
*/}}

{{/* forebay.more continues a map or a list. It prints nothing for an empty value. */}}
{{- define "forebay.more" -}}
{{ with . }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* forebay.overlay is a map of defaults, in which another map replaces whole keys. */}}
{{- define "forebay.overlay" -}}
{{- $result := first . }}
{{- range $key, $value := last . }}
  {{- $_ := set $result $key $value }}
{{- end }}
{{- toJson $result }}
{{- end }}

{{- define "forebay.container" -}}
name: forebay
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- if .Values.secrets.values }}
# A relative path in ${file:…} or in a tls table is also looked up here.
workingDir: /etc/forebay-secrets/values
{{- end }}
{{- with .Values.envFrom }}
envFrom: {{ toJson . }}
{{- end }}
resources: {{ toJson .Values.resources }}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
securityContext: {{ include "forebay.overlay" (list $security .Values.securityContext) }}
volumeMounts:
  - {name: data, mountPath: /var/lib/forebay}
  - {name: tmp, mountPath: /tmp}
  - {name: config, mountPath: /etc/forebay, readOnly: true}
  - {name: tls, mountPath: /etc/forebay-tls, readOnly: true}
  - {name: token, mountPath: /etc/forebay-token, readOnly: true}
  {{- if include "forebay.outClaim" . }}
  - {name: out, mountPath: /mnt/forebay-out}
  {{- end }}
  {{- if .Values.secrets.values }}
  - {name: values, mountPath: /etc/forebay-secrets/values, readOnly: true}
  {{- end }}
  {{- range $i, $secret := .Values.secrets.existing }}
  - {name: secret-{{ $i }}, mountPath: /etc/forebay-secrets/{{ $secret }}, readOnly: true}
  {{- end }}
  {{- include "forebay.more" .Values.extraVolumeMounts | nindent 2 }}
{{- end }}

{{- define "forebay.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.openShift }}
  {{- $security = merge $security (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}
{{- end }}
securityContext: {{ include "forebay.overlay" (list $security .Values.podSecurityContext) }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "forebay.volumes" -}}
- name: tmp
  emptyDir: {}
- name: config
  configMap: {name: {{ quote .Release.Name }}}
- name: tls
  secret: {secretName: {{ include "forebay.tlsSecret" . }}, defaultMode: 0440}
- name: token
  secret: {secretName: {{ include "forebay.tokenSecret" . }}, defaultMode: 0440}
{{- with include "forebay.outClaim" . }}
- name: out
  persistentVolumeClaim: {claimName: {{ quote . }}}
{{- end }}
{{- if .Values.secrets.values }}
- name: values
  secret: {secretName: {{ .Release.Name }}-values, defaultMode: 0440}
{{- end }}
{{- range $i, $secret := .Values.secrets.existing }}
- name: secret-{{ $i }}
  secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
{{- end }}
{{ include "forebay.more" .Values.extraVolumes }}
{{- end }}
