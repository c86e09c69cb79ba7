{{- include "gregor.checks" . }}
{{- $name := include "gregor.name" . }}
{{- $size := int .Values.replicas -}}
# A pod reads only gregor.cluster from its file here. Its other settings are in its annotations.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
data:
  {{- range $n := until $size }}
  {{ $name }}-{{ $n }}.properties: |
    {{- include "gregor.properties" (dict "Values" $.Values "Release" $.Release "n" $n "size" $size) | nindent 4 }}
  {{- end }}
  {{- with .Values.state }}
  state.yaml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range .Values.stopped | default list }}
  {{ $name }}-{{ int . }}.stopped: "true"
  {{- end }}
