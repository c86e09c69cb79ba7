{{/* What the schema cannot say, or cannot say with a fix. */}}
{{- define "gregor.checks" -}}
{{- $name := include "gregor.name" . }}
{{- $replicas := int .Values.replicas }}
{{- if or (gt (len $name) 48) (not (regexMatch "^[a-z]([a-z0-9-]*[a-z0-9])?$" $name)) }}
  {{- fail (printf "%s cannot name the Services: choose a release name of up to 41 characters, or a fullnameOverride of up to 48, that begins with a letter, ends in no dash and has no dot" $name) }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicas is 2, and a quorum of two survives no failure: use 1, or 3 or more" }}
{{- end }}
{{- if and .Values.auth.secretName (not .Values.tls.secretName) }}
  {{- fail "auth.secretName is set without TLS, which would leave the sessions unprotected: set tls.secretName" }}
{{- end }}
{{- if and .Values.console.enabled (not .Values.auth.secretName) (not .Values.console.allowUnauthenticated) }}
  {{- fail "console.enabled is set, and the console needs TLS and a login: set tls.secretName and auth.secretName, or console.allowUnauthenticated" }}
{{- end }}
{{- if and (include "gregor.hasRegistry" .) (not .Values.auth.secretName) (not .Values.console.allowUnauthenticated) }}
  {{- fail "registry.enabled is set, and the registry needs TLS and a login: set tls.secretName and auth.secretName, or console.allowUnauthenticated" }}
{{- end }}

{{- with .Values.external }}{{ if .enabled }}
  {{- if not (or $.Values.auth.secretName .allowUnauthenticated) }}
    {{- fail "external.enabled would give everyone who can connect full access: set tls.secretName and auth.secretName, or external.allowUnauthenticated" }}
  {{- end }}
  {{- if not .host }}
    {{- fail "external.host is empty, and clients must be told an address for each pod: set it, as in kafka-{n}.example.com" }}
  {{- end }}
  {{- if and (eq .type "LoadBalancer") (gt $replicas 1) (not (contains "{n}" .host)) }}
    {{- fail (printf "external.host is %s for all pods, and each has its own load balancer: put {n} into it, as in kafka-{n}.example.com" .host) }}
  {{- end }}
  {{- if and (eq .type "NodePort") (eq (int .port) 9094) }}
    {{- fail "external.port is 9094, which is not a node port: choose the first of a free range, such as 30094" }}
  {{- end }}
{{- end }}{{ end }}

{{- $own := list "node.id" "broker.id" "log.dir" "log.dirs" "listeners" "advertised.listeners" "listener.security.protocol.map" "inter.broker.listener.name" "security.inter.broker.protocol" "gregor.cluster" "gregor.cluster.address" "zookeeper.connect" "gregor.metrics.listener" "gregor.http.listener" "gregor.registry.listener" "config.providers" }}
{{- range $key, $value := .Values.config }}
  {{- if has $key $own }}
    {{- fail (printf "config has %s, which the chart decides: remove it" $key) }}
  {{- end }}
  {{- if or (kindIs "map" $value) (kindIs "slice" $value) (contains "\n" (toString $value)) }}
    {{- fail (printf "config.%s is not a value of one line: write each key with its dots, as in --set 'config.num\\.partitions=6', and lists with commas" $key) }}
  {{- end }}
{{- end }}

{{- range .Values.extraVolumes }}
  {{- if has .name (list "data" "config" "tls" "auth" "remote" "encoder" "gregor-pod" "gregor-api") }}
    {{- fail (printf "extraVolumes has %s, which is the name of one of the chart's volumes: choose another" .name) }}
  {{- end }}
{{- end }}

{{- if and .Values.drill (or (gt $replicas 1) .Values.external.enabled) }}
  {{- fail "drill is set, and a drill is a single broker without outside addresses: set replicas=1 and external.enabled=false" }}
{{- end }}
{{- range .Values.stopped | default list }}
  {{- if ge (int .) $replicas }}
    {{- fail (printf "stopped has %d, and the pods have the numbers 0 to %d: correct it" (int .) (sub $replicas 1)) }}
  {{- end }}
{{- end }}

{{- /* lookup finds nothing in helm template. */}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and .Release.IsUpgrade (not $set) }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $labels := .metadata.labels | default dict }}
    {{- $chart := dig "metadata" "annotations" "gregor/chart" (get $labels "app.kubernetes.io/name") . }}
    {{- if and (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (eq $chart $.Chart.Name) }}
      {{- fail (printf "the cluster is named %s, and the name %s would replace it with an empty one: keep nameOverride and fullnameOverride as they were" .metadata.name $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with $set }}
  {{- $owner := get .spec.selector.matchLabels "app.kubernetes.io/instance" }}
  {{- if ne $owner $.Release.Name }}
    {{- fail (printf "the name %s belongs to the release %s: choose another fullnameOverride or release name" $name $owner) }}
  {{- end }}
  {{- $selected := get .spec.selector.matchLabels "app.kubernetes.io/name" }}
  {{- if ne $selected ($.Values.nameOverride | default "gregor") }}
    {{- fail (printf "nameOverride cannot change, because the Services would lose their pods: set it to %s" $selected) }}
  {{- end }}
  {{- $running := int .spec.replicas }}
  {{- if and (gt $running 1) (eq $replicas 1) }}
    {{- fail (printf "replicas is 1, and the cluster has %d nodes, whose data a single broker cannot open: keep 3 or more" $running) }}
  {{- end }}
  {{- if not $.Values.allowUnreadyUpgrade }}{{ include "gregor.checkReadiness" $ }}{{ end }}
  {{- $mounted := dict }}
  {{- range .spec.template.spec.volumes }}{{ $_ := set $mounted .name true }}{{ end }}
  {{- range $what := list "tls" "auth" }}
    {{- if and (gt $running 1) (eq (hasKey $mounted $what) (empty (get $.Values $what).secretName)) }}
      {{- fail (printf "%s.secretName cannot be added to or removed from a running cluster, because a restarted node could not reach the others: keep it as it was, or install a new cluster" $what) }}
    {{- end }}
  {{- end }}
  {{- if gt (sub $running $replicas) 2 }}
    {{- fail (printf "replicas is %d, and stopping that many of %d nodes at once can cost the quorum its majority: drain and remove two at a time" $replicas $running) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Refuses an upgrade that would take a pod down while another is. A cluster without a ready pod has nothing to lose. */}}
{{- define "gregor.checkReadiness" -}}
{{- $name := include "gregor.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $running := int $set.spec.replicas }}
{{- $ready := int $set.status.readyReplicas }}
{{- $replicas := int .Values.replicas }}
{{- $replaces := include "gregor.replacesPods" . }}
{{- $stopped := .Values.stopped | default list }}
{{- $wasStopped := false }}
{{- range $file, $_ := (lookup "v1" "ConfigMap" .Release.Namespace $name).data }}
  {{- if hasSuffix ".stopped" $file }}{{ $wasStopped = true }}{{ end }}
{{- end }}
{{- $onlyStops := and (or $wasStopped $stopped) (not (include "gregor.changesPods" .)) }}
{{- if and (gt $ready 0) (lt $ready $running) (not $onlyStops) }}
  {{- $down := list }}
  {{- range $n := until $running }}
    {{- $isReady := false }}
    {{- range dig "status" "conditions" list (lookup "v1" "Pod" $.Release.Namespace (print $name "-" $n)) }}
      {{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
    {{- end }}
    {{- if not $isReady }}{{ $down = append $down $n }}{{ end }}
  {{- end }}
  {{- $firstDown := first (append $down $running) }}
  {{- $removesThem := and (ge $firstDown $replicas) (not $replaces) }}
  {{- /* A rollout begins with the last pod, so it corrects a stuck one safely if no earlier pod is down. */}}
  {{- $stuck := ne (toString $set.status.currentRevision) (toString $set.status.updateRevision) }}
  {{- $lastAreDown := eq (add $firstDown (len $down)) $running }}
  {{- $corrects := and $stuck (or $lastAreDown (le (mul $ready 2) $running)) }}
  {{- if not (or $removesThem $corrects) }}
    {{- fail (printf "only %d of %d pods are ready, and a rollout would stop another: wait for them, or set allowUnreadyUpgrade=true for this one upgrade, and false in the next" $ready $running) }}
  {{- end }}
{{- end }}
{{- if and (eq $ready $running) $replaces $stopped (lt (len $stopped) $replicas) }}
  {{- fail "this upgrade stops brokers and replaces the other pods, so two could be down at once: change stopped in an upgrade of its own" }}
{{- end }}
{{- end }}

{{/* Not empty if this upgrade replaces pods. */}}
{{- define "gregor.replacesPods" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "gregor.name" .) }}
  {{- if ne (dig "metadata" "annotations" "checksum/pod" "" .) (include "gregor.pod" $ | sha256sum) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Not empty if this upgrade replaces, adds or removes pods. */}}
{{- define "gregor.changesPods" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "gregor.name" .) }}
  {{- if or (ne (int .spec.replicas) (int $.Values.replicas)) (include "gregor.replacesPods" $) }}true{{ end }}
{{- end }}
{{- end }}
