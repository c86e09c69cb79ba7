{{/*
The server.properties of pod .n in a cluster of .size nodes. If .n is "{n}", they are those of any pod: files/start.sh
fills in the number, and adds the list of nodes.
*/}}
{{- define "gregor.properties" -}}
{{- $name := include "gregor.name" . }}
{{- $domain := include "gregor.domain" . }}
{{- $anyPod := kindIs "string" .n }}
{{- $pod := ternary "${env:POD_NAME}" (print $name "-" .n) $anyPod }}
{{- $host := print $pod "." $domain }}
{{- $protocol := "PLAINTEXT" }}
{{- if .Values.auth.secretName }}{{ $protocol = "SASL_SSL" }}{{ else if .Values.tls.secretName }}{{ $protocol = "SSL" }}{{ end }}
{{- $listeners := list "CLIENT://:9092" "INTERNAL://:9093" }}
{{- $advertised := list (printf "CLIENT://%s:9092" $host) (printf "INTERNAL://%s:9093" $host) }}
{{- $protocols := list (print "CLIENT:" $protocol) (print "INTERNAL:" $protocol) }}
{{- if .Values.external.enabled }}
  {{- $outside := replace "{n}" (toString .n) .Values.external.host }}
  {{- $listeners = append $listeners "EXTERNAL://:9094" }}
  {{- $advertised = append $advertised (printf "EXTERNAL://%s:%s" $outside (include "gregor.externalPort" .)) }}
  {{- $protocols = append $protocols (print "EXTERNAL:" $protocol) }}
{{- end -}}
config.providers=env,dir
config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
node.id={{ .n }}
{{- /* The root of the volume may have a lost+found, and belongs to root. */}}
log.dirs=/var/lib/kafka/data/gregor
listeners={{ join "," $listeners }}
{{- if not .Values.drill }}
advertised.listeners={{ join "," $advertised }}
{{- end }}
listener.security.protocol.map={{ join "," $protocols }}
inter.broker.listener.name=INTERNAL
gregor.metrics.listener=:9404
{{- /* The probes need this port, which has no login. */}}
{{- $monitored := or (.Values.serviceMonitor).enabled (.Values.prometheusRule).enabled }}
{{- if not (or $monitored (hasKey (.Values.config | default dict) "gregor.metrics.hide.names")) }}
gregor.metrics.hide.names=true
{{- end }}
{{- if and .Values.storage.ephemeral (not (hasKey (.Values.config | default dict) "gregor.disk.capacity.bytes")) }}
gregor.disk.capacity.bytes={{ include "gregor.bytes" .Values.storage.size }}
{{- end }}
{{- if and (gt .size 1) (not $anyPod) }}
gregor.cluster={{ range $i := until .size }}{{ if $i }},{{ end }}\
  {{ $name }}-{{ $i }}.{{ $domain }}:9093{{ end }}
{{- end }}
{{- if .Values.tls.secretName }}
ssl.keystore.type=PEM
ssl.keystore.location=/etc/gregor/tls
ssl.truststore.type=PEM
{{- if not (get (.Values.config | default dict) "ssl.truststore.location") }}
ssl.truststore.location=/etc/gregor/tls
{{- end }}
{{- end }}
{{- if (.Values.passwordEncoder).secretName }}
password.encoder.secret=${dir:/etc/gregor/encoder:encoder-secret}
{{- end }}
{{- if .Values.auth.secretName }}
gregor.require.authentication=true
sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.internal.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
  username="broker" password="${dir:/etc/gregor/auth:broker-password}"{{ if gt .size 1 }} \
  user_admin="${dir:/etc/gregor/auth:admin-password}"{{ end }};
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users={{ join ";" (compact (list "User:admin;User:broker" (get (.Values.config | default dict) "super.users"))) }}
{{- end }}
{{- /* The headless Service leads to every port of a pod, and gives each pod a name. */}}
{{- $services := list $name (print $pod "." $name) }}
{{- if include "gregor.hasRegistry" . }}
  {{- $services = append $services (print $name "-registry") }}
gregor.registry.listener={{ include "gregor.consoleScheme" . }}://:8081
{{- end }}
{{- if .Values.console.enabled }}
  {{- $services = append $services (print $name "-console") }}
gregor.http.listener={{ include "gregor.consoleScheme" . }}://:9308
{{- end }}
{{- with .Values.console }}{{ if or .enabled (include "gregor.hasRegistry" $) }}
{{- if not $.Values.auth.secretName }}
gregor.http.allow.anonymous=true
{{- end }}
{{- if .behindTLSProxy }}
gregor.http.behind.tls.proxy=true
{{- end }}
gregor.http.read.only={{ .readOnly }}
{{- $hosts := .allowedHosts }}
{{- range $services }}
  {{- $hosts = append $hosts (include "gregor.serviceNames" (dict "Values" $.Values "service" .)) }}
{{- end }}
gregor.http.allowed.hosts={{ join "," $hosts }}
{{- end }}{{ end }}
{{- range $key, $value := .Values.config }}
{{- if not (or (kindIs "invalid" $value) (and $.Values.auth.secretName (eq $key "super.users"))) }}
{{- /* Helm reads every number of a file as a float, and would print 604800000 as 6.048e+08. */}}
{{- if and (kindIs "float64" $value) (eq $value (floor $value)) }}
  {{- if or (gt $value 9e15) (lt $value -9e15) }}
    {{- fail (printf "config.%s is too large for Helm to read exactly: put it in quotes" $key) }}
  {{- end }}
  {{- $value = int64 $value }}
{{- end }}
{{ $key }}={{ toString $value | replace "\\" "\\\\" }}
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty if the registry is on. Values that are reused from an older chart do not mention it. */}}
{{- define "gregor.hasRegistry" -}}
{{- $enabled := toString (.Values.registry).enabled }}
{{- if or (eq $enabled "true") (and (eq $enabled "auto") .Values.console.enabled (not .Values.console.readOnly)) }}true{{ end }}
{{- end }}

{{/* The console has TLS of its own if it takes passwords and no proxy ends TLS. */}}
{{- define "gregor.consoleScheme" -}}
{{ if and .Values.auth.secretName (not .Values.console.behindTLSProxy) }}https{{ else }}http{{ end }}
{{- end }}

{{/* The bytes of a size that the schema allows. */}}
{{- define "gregor.bytes" -}}
{{- $units := dict "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Z]i?$" .)) | int64 }}
{{- end }}

{{/* Where broker.rack comes from: "node", "label", or nothing. Values that are reused from an older chart lack rack. */}}
{{- define "gregor.rackSource" -}}
{{- if and (ne (toString (.Values.rack).enabled) "false") (kindIs "invalid" (index (.Values.config | default dict) "broker.rack")) }}
  {{- if (.Values.rack).readNodes }}node{{ else }}label{{ end }}
{{- end }}
{{- end }}
