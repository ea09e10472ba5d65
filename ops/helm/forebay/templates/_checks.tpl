{{/* Each check prints nothing, or ends the rendering before Helm has changed anything. */}}

{{- define "forebay.checkName" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" .Release.Name) }}
  {{- fail "the release names a Service, pods and a Job: use at most 45 of a-z, 0-9 and '-', beginning with a letter" }}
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
  {{- fail (printf "config: take out what the chart sets: %s" (join ", " .)) }}
{{- end }}
{{- end }}

{{/* Two releases with the default group would read nothing from the same Kafka. */}}
{{- define "forebay.checkGroups" -}}
{{- $receivers := dict "receiver" (.receiver | default dict) }}
{{- range $name, $receiver := .receivers }}
  {{- $_ := set $receivers (print "receivers." $name) $receiver }}
{{- end }}
{{- range $table, $receiver := $receivers }}
  {{- if and $receiver.kafka (not $receiver.kafka.group) }}
    {{- fail (printf "config: set %s.kafka.group to a group that no other gateway uses" $table) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Any other path is read-only, or vanishes with the pod. */}}
{{- define "forebay.checkDestinations" -}}
{{- range $name, $sink := .sinks }}
  {{- with dig "file" "dir" "" $sink | default (dig "sqlite" "path" "" $sink) }}
    {{- if regexMatch "^/var/lib/forebay(/|$)" (clean .) }}
      {{- fail (printf "config: the sink %s writes to %s, on the log's volume, which a recovery deletes: choose a path below /mnt/forebay-out" $name .) }}
    {{- else if not (regexMatch "^/mnt/forebay-out(/|$)" (clean .)) }}
      {{- fail (printf "config: the sink %s writes to %s, which is on no lasting volume: choose a path below /mnt/forebay-out" $name .) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Kubernetes would refuse the StatefulSet, but only after the ConfigMap has the larger wal.maxBytes. */}}
{{- define "forebay.checkLogVolume" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
  {{- $has := (first .spec.volumeClaimTemplates).spec }}
  {{- $size := $has.resources.requests.storage }}
  {{- $wants := $.Values.storage.log }}
  {{- if ne (include "forebay.mebibytes" $size) (include "forebay.mebibytes" $wants.size) }}
    {{- fail (printf "storage.log.size is %s in the StatefulSet, and cannot change there: grow the claims first, as docs/kubernetes.md shows" $size) }}
  {{- end }}
  {{- if ne ($has.storageClassName | default "") $wants.class }}
    {{- fail (printf "storage.log.class is %q in the StatefulSet, and cannot change" ($has.storageClassName | default "")) }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
A rollout begins with the last pod, whatever the state of the others. That does no harm if the last
pod is unready itself, or if there is no majority to lose. So a bad upgrade can be corrected.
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
    {{- fail (printf "restarting %s would cost the majority while these pods are not ready: %s. Bring them back, or set checkMajority=false" $last (join ", " $unready)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "forebay.isReady" -}}
{{- range dig "status" "conditions" list . }}
  {{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}
