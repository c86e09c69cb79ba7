{{- include "gregor.checks" . }}
{{- $name := include "gregor.name" . }}
{{- $size := int .Values.replicas }}
{{- /* The pods of chart 0.6 read all their settings here, so the files stay as they are while such a pod may run. */}}
{{- $earlier := dict }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $rolling := ne (toString .status.currentRevision) (toString .status.updateRevision) }}
  {{- $older := not (dig "metadata" "annotations" "checksum/pod" "" .) }}
  {{- if and (eq (int .spec.replicas) $size) .status.readyReplicas (or $older $rolling) }}
    {{- $earlier = (lookup "v1" "ConfigMap" $.Release.Namespace $name).data | default dict }}
  {{- end }}
{{- end -}}
# A pod reads only gregor.cluster from its file here. Its other settings are in its annotations.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
data:
  {{- range $n := until $size }}
  {{- $file := printf "%s-%d.properties" $name $n }}
  {{ $file }}: |
    {{- get $earlier $file | trim | default (include "gregor.properties" (dict "Values" $.Values "Release" $.Release "n" $n "size" $size)) | nindent 4 }}
  {{- end }}
  {{- $state := ternary "" (toYaml .Values.state) (empty .Values.state) }}
  {{- if lt (len $state) 100000 }}{{ $state = get $earlier "state.yaml" | trim | default $state }}{{ end }}
  {{- with $state }}
  state.yaml: |
    {{- . | nindent 4 }}
  {{- end }}
  {{- range .Values.stopped | default list }}
  {{ $name }}-{{ int . }}.stopped: "true"
  {{- end }}
