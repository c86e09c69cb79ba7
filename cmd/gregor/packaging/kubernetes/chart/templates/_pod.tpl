{{/* The template of the pods. Scaling must not change it: with two of five gone, a restart would cost the majority. */}}
{{- define "gregor.pod" -}}
{{- $name := include "gregor.name" . }}
{{- $clustered := gt (int .Values.replicas) 1 }}
{{- $rack := include "gregor.rackSource" . }}
{{- $settings := include "gregor.properties" (dict "Values" .Values "Release" .Release "n" "{n}" "size" (ternary 3 1 $clustered)) }}
{{- $files := dict "server.properties" (print $settings "\n") }}
{{- range list "start.sh" "live.sh" }}
  {{- /* YAML prints a text with tabs as one quoted line. */}}
  {{- $_ := set $files . ($.Files.Get (print "files/" .) | replace "\r" "" | replace "\t" "  ") }}
{{- end }}
{{- $annotations := dict }}
{{- with .Values.state }}
  {{- /* All annotations of a pod share 256 KiB, so a large state stays in the ConfigMap. */}}
  {{- if lt (len (toYaml .)) 100000 }}
    {{- $_ := set $files "state.yaml" (print (toYaml .) "\n") }}
  {{- else }}
    {{- $_ := set $annotations "checksum/state" (toYaml . | sha256sum) }}
  {{- end }}
{{- end }}
{{- range $file, $text := $files }}{{ $_ := set $annotations (print "gregor/" $file) $text }}{{ end -}}
metadata:
  labels:
    {{- include "gregor.labels" (dict "Values" .Values "Release" .Release "extra" .Values.podLabels) | nindent 4 }}
  annotations:
    {{- merge $annotations (.Values.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  automountServiceAccountToken: false
  {{- /* If this line is left out, Kubernetes keeps the account of the last revision. */}}
  serviceAccountName: {{ .Values.serviceAccountName | default (ternary $name "default" (eq $rack "node")) | quote }}
  # Otherwise each Service of the namespace adds variables, such as GREGOR_PORT, that look like settings.
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  {{- include "gregor.podSettings" . | nindent 2 }}
  {{- with include "gregor.affinity" . | fromYaml }}
  affinity:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if or $clustered .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- /* A strict rule would keep pods off machines without a zone, and away from volumes that exist. */}}
    {{- $zones := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" }}
    {{- range .Values.topologySpreadConstraints | default (list $zones) }}
    {{- $own := dict "labelSelector" (.labelSelector | default (dict "matchLabels" (include "gregor.selector" $ | fromYaml))) }}
    - {{ merge $own . | toYaml | indent 6 | trim }}
    {{- end }}
  {{- end }}
  {{- if eq $rack "node" }}
  # Only this container has the token with which to read machines.
  initContainers:
    - name: zone
      {{- include "gregor.container" . | nindent 6 }}
      command: [gregor, container-zone, $(NODE_NAME), /etc/gregor/api, /dev/shm/zone]
      env:
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
      {{- with .Values.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: gregor-api, mountPath: /etc/gregor/api, readOnly: true}
  {{- end }}
  containers:
    - name: gregor
      {{- include "gregor.container" . | nindent 6 }}
      # The image's entry point would read KAFKA_ variables.
      command: [sh, /etc/gregor/pod/start.sh]
      {{- if .Values.state }}
      args: [--apply, /etc/gregor/{{ ternary "pod" "config" (hasKey $files "state.yaml") }}/state.yaml]
      {{- end }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        {{- if $rack }}
        - name: POD_ZONE
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
        {{- end }}
        - {name: CLUSTERED, value: "{{ $clustered }}"}
        - {name: LOGINS, value: "{{ not (empty .Values.auth.secretName) }}"}
        {{- if and .Values.external.enabled (eq .Values.external.type "NodePort") }}
        - {name: FIRST_NODE_PORT, value: "{{ int .Values.external.port }}"}
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.resources }}
      resources:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/kafka/data}
        - {name: gregor-pod, mountPath: /etc/gregor/pod, readOnly: true}
        - {name: config, mountPath: /etc/gregor/config, readOnly: true}
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /etc/gregor/tls, readOnly: true}
        {{- end }}
        {{- if (.Values.remote).secretName }}
        - {name: remote, mountPath: /etc/gregor/remote, readOnly: true}
        {{- end }}
        {{- if .Values.auth.secretName }}
        - {name: auth, mountPath: /etc/gregor/auth, readOnly: true}
        {{- end }}
        {{- if (.Values.passwordEncoder).secretName }}
        - {name: encoder, mountPath: /etc/gregor/encoder, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {name: client, containerPort: 9092}
        - {name: internal, containerPort: 9093}
        {{- if .Values.external.enabled }}
        - {name: external, containerPort: 9094}
        {{- end }}
        {{- if .Values.console.enabled }}
        - {name: console, containerPort: 9308}
        {{- end }}
        {{- if include "gregor.hasRegistry" . }}
        - {name: registry, containerPort: 8081}
        {{- end }}
        - {name: metrics, containerPort: 9404}
      # A node is live while it recovers its logs, waits for the others or has a hung disk: a restart cures none.
      startupProbe:
        exec: {command: [sh, /etc/gregor/pod/live.sh]}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 150
      livenessProbe:
        exec: {command: [sh, /etc/gregor/pod/live.sh]}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # Rollouts and evictions wait for this, so it must not pass before the node has copied its replicas.
      readinessProbe:
        httpGet: {path: /health/replicated, port: metrics}
        periodSeconds: 3
        timeoutSeconds: 3
        failureThreshold: 2
  volumes:
    - name: gregor-pod
      downwardAPI:
        items:
          {{- range $file, $_ := $files }}
          - {path: {{ $file }}, fieldRef: {fieldPath: "metadata.annotations['gregor/{{ $file }}']"}}
          {{- end }}
    {{- if eq $rack "node" }}
    - name: gregor-api
      projected:
        sources:
          - serviceAccountToken: {path: token, expirationSeconds: 600}
          - configMap: {name: kube-root-ca.crt}
    {{- end }}
    - name: config
      configMap: {name: {{ $name }}}
    {{- with .Values.tls.secretName }}
    - name: tls
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with .Values.auth.secretName }}
    - name: auth
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with (.Values.remote).secretName }}
    - name: remote
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with (.Values.passwordEncoder).secretName }}
    - name: encoder
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if .Values.storage.ephemeral }}
    # The brokers keep to storage.size. At a sizeLimit, the kubelets would evict all pods together, with their records.
    - name: data
      emptyDir: {}
    {{- end }}
{{- end }}

{{/* The user's affinity, with the chart's terms added to its podAntiAffinity. */}}
{{- define "gregor.affinity" -}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- if gt (int .Values.replicas) 1 }}
  {{- $pods := dict "matchLabels" (include "gregor.selector" . | fromYaml) }}
  {{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
  {{- $zone := dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $pods }}
  {{- $apart := $affinity.podAntiAffinity | default dict }}
  {{- $preferred := $apart.preferredDuringSchedulingIgnoredDuringExecution | default list }}
  {{- if eq .Values.antiAffinity "required" }}
    {{- $required := $apart.requiredDuringSchedulingIgnoredDuringExecution | default list }}
    {{- $_ := set $apart "requiredDuringSchedulingIgnoredDuringExecution" (append $required $machine) }}
  {{- else }}
    {{- $preferred = append $preferred (dict "weight" 100 "podAffinityTerm" $machine) }}
  {{- end }}
  {{- $preferred = append $preferred (dict "weight" 100 "podAffinityTerm" $zone) }}
  {{- $_ := set $apart "preferredDuringSchedulingIgnoredDuringExecution" $preferred }}
  {{- $_ := set $affinity "podAntiAffinity" $apart }}
{{- end }}
{{- toYaml $affinity }}
{{- end }}
