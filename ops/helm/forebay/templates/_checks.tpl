{{/* Each check either prints nothing, or aborts rendering before Helm has changed anything. */}}

{{- define "forebay.checkName" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" .Release.Name) }}
  {{- fail "invalid release name: it is used to name a Service, pods and a Job, so it must start with a letter, contain only a-z, 0-9 and '-', and be at most 45 characters long" }}
{{- end }}
{{- end }}

{{- define "forebay.checkFixedKeys" -}}
{{- $given := list }}
{{- range $table, $keys := .fixed }}
  {{- range $key, $_ := $keys }}
    {{- if hasKey (get $.config $table | default dict) $key }}
      {{- $given = append $given (print $table "." $key) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if dig "node" "tls" "" .config }}
  {{- $given = append $given "node.tls" }}
{{- end }}
{{- with $given }}
  {{- fail (printf "config: remove these keys, because the chart sets them: %s" (join ", " .)) }}
{{- end }}
{{- end }}

{{/* The user's additions to a pod must not replace what the chart relies on. */}}
{{- define "forebay.checkAdditions" -}}
{{- range $label, $_ := include "forebay.labels" . | fromYaml }}
  {{- if hasKey ($.Values.podLabels | default dict) $label }}
    {{- fail (printf "podLabels: remove %s, because the chart selects its pods by that label" $label) }}
  {{- end }}
{{- end }}
{{- $variables := list "POD_NAME" "FOREBAY_ADDR" "FOREBAY_CA" "FOREBAY_TOKEN" }}
{{- range .Values.env }}
  {{- if has .name $variables }}
    {{- fail (printf "env: remove %s, because that variable is already set" .name) }}
  {{- end }}
{{- end }}
{{- range .Values.extraVolumeMounts }}
  {{- if regexMatch "^/(var/lib/forebay|mnt/forebay-out)(/|$)" (clean .mountPath) }}
    {{- fail (printf "extraVolumeMounts: %s would hide part of the log or of the delivered files: choose another path" .mountPath) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* If two releases used the default consumer group on the same Kafka cluster, they would consume nothing. */}}
{{- define "forebay.checkGroups" -}}
{{- $receivers := dict "receiver" (.receiver | default dict) }}
{{- range $name, $receiver := .receivers }}
  {{- $_ := set $receivers (print "receivers." $name) $receiver }}
{{- end }}
{{- range $table, $receiver := $receivers }}
  {{- if and $receiver.kafka (not $receiver.kafka.group) }}
    {{- fail (printf "config: set %s.kafka.group to a consumer group that no other gateway uses" $table) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Destinations must be under /mnt/forebay-out. Other paths are read-only, or are lost with the pod or the log's volume. */}}
{{- define "forebay.checkDestinations" -}}
{{- range $name, $sink := .sinks }}
  {{- with dig "file" "dir" "" $sink | default (dig "sqlite" "path" "" $sink) }}
    {{- if regexMatch "^/var/lib/forebay(/|$)" (clean .) }}
      {{- fail (printf "config: sink %s writes to %s, which is on the log's volume and would be deleted during a recovery: choose a path under /mnt/forebay-out" $name .) }}
    {{- else if not (regexMatch "^/mnt/forebay-out(/|$)" (clean .)) }}
      {{- fail (printf "config: sink %s writes to %s, which is not on a persistent volume: choose a path under /mnt/forebay-out" $name .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes would also reject the change to the StatefulSet, but only after the ConfigMap had been updated with the larger wal.maxBytes. */}}
{{- define "forebay.checkLogVolume" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $has := (first .spec.volumeClaimTemplates).spec }}
  {{- $size := $has.resources.requests.storage }}
  {{- $wants := $.Values.storage.log }}
  {{- if ne (include "forebay.mebibytes" $size) (include "forebay.mebibytes" $wants.size) }}
    {{- fail (printf "storage.log.size is %s in the existing StatefulSet and cannot be changed there: expand the volume claims first, as described in docs/kubernetes.md" $size) }}
  {{- end }}
  {{- if ne ($has.storageClassName | default "") $wants.class }}
    {{- fail (printf "storage.log.class is %q in the existing StatefulSet and cannot be changed" ($has.storageClassName | default "")) }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
A rollout restarts the last pod first, regardless of the state of the other pods. That is harmless
if the last pod is itself not ready, or if the cluster has already lost its majority. The check
allows both cases, so that a failed upgrade can be corrected.
*/}}
{{- define "forebay.checkMajority" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if ne (dig "metadata" "annotations" "checksum/pod" "" $set) (include "forebay.pod" . | sha256sum) }}
  {{- $nodes := dig "spec" "replicas" .Values.replicas $set | int }}
  {{- $unready := list }}
  {{- range until $nodes }}
    {{- $name := printf "%s-%d" $.Release.Name . }}
    {{- if not (lookup "v1" "Pod" $.Release.Namespace $name | include "forebay.isReady") }}
      {{- $unready = append $unready $name }}
    {{- end }}
  {{- end }}
  {{- $last := printf "%s-%d" .Release.Name (sub $nodes 1) }}
  {{- if and $unready (eq (len $unready) (div (sub $nodes 1) 2)) (not (has $last $unready)) }}
    {{- fail (printf "restarting %s would leave the cluster without a majority, because these pods are not ready: %s. Restore those pods first, or set checkMajority=false" $last (join ", " $unready)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "forebay.isReady" -}}
{{- range dig "status" "conditions" list . }}
  {{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}
