{{/* forebay.config is the user's TOML, merged with the keys that are derived from the release. */}}
{{- define "forebay.config" -}}
{{- $name := .Release.Name }}
{{- $config := .Values.config | required "config is required: pass your TOML with --set-file config=forebay.toml" | fromToml }}
{{- with $config.Error }}
  {{- fail (print "config: " .) }}
{{- end }}
{{- include "forebay.checkGroups" $config }}
{{- include "forebay.checkDestinations" $config }}

{{- $peers := dict }}
{{- range until (int .Values.replicas) }}
  {{- $_ := set $peers (printf "%s-%d" $name .) (printf "%s-%d.%s:8421" $name . $name) }}
{{- end }}
{{- $tls := dict "cert" "/etc/forebay-tls/${env:POD_NAME}.crt" "key" "/etc/forebay-tls/${env:POD_NAME}.key" "ca" "/etc/forebay-tls/ca.crt" }}
{{- $fixed := dict
  "node" (dict "id" "${env:POD_NAME}" "http" ":8420" "clusterTLS" true "token" "${file:/etc/forebay-token/token}")
  "cluster" (dict "listen" ":8421" "peers" $peers "tls" $tls) }}
{{- include "forebay.checkFixedKeys" (dict "config" $config "fixed" $fixed) }}
{{- $_ := set $fixed.node "dataDir" "/var/lib/forebay/data" }}

{{- $log := include "forebay.mebibytes" .Values.storage.log.size }}
{{- $defaults := dict
  "node" (dict "gateway" $name "logFormat" "json")
  "wal" (dict "maxBytes" (printf "%dMiB" (div (mul $log 4) 5))) }}
{{- with dig "limits" "memory" "" (.Values.resources | default dict) }}
  {{- $_ := set $defaults.node "memory" (printf "%dMiB" (div (include "forebay.mebibytes" .) 2)) }}
{{- end }}
{{- mustMergeOverwrite $defaults $config $fixed | toToml }}
{{- end }}

{{/* forebay.mebibytes converts a size such as 50Gi to a number of MiB. */}}
{{- define "forebay.mebibytes" -}}
{{- $units := dict "Mi" 1 "Gi" 1024 "Ti" 1048576 }}
{{- mul (regexFind "^[0-9]+" .) (get $units (regexFind "[A-Z]i$" .)) }}
{{- end }}

{{/* forebay.postPorts lists the ports of the HTTP receivers, separated by spaces. */}}
{{- define "forebay.postPorts" -}}
{{- range $name, $receiver := (fromToml .Values.config).receivers }}
  {{- if hasKey $receiver "http" }}
    {{- $listen := toString $receiver.http.listen }}
    {{- if not (regexMatch `^(0\.0\.0\.0|\[::\])?:[1-9][0-9]*$` $listen) }}
      {{- fail (printf "config: a Service cannot reach the address in receivers.%s.http.listen: specify only a port, such as \":8443\"" $name) }}
    {{- end }}
    {{- regexFind "[0-9]+$" $listen | printf "%s " }}
  {{- end }}
{{- end }}
{{- end }}

{{/* forebay.outClaim is the name of the volume claim for delivered files. It is empty if the TOML does not need one. */}}
{{- define "forebay.outClaim" -}}
{{- if contains "/mnt/forebay-out" (include "forebay.config" .) }}
  {{- .Values.storage.out.existingClaim | default (print .Release.Name "-out") }}
{{- end }}
{{- end }}
