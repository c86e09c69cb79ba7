{{- include "gregor.checks" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gregor.name" . }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
data:
  {{- $size := int .Values.replicas }}
  {{- range $n := until $size }}
  {{ include "gregor.name" $ }}-{{ $n }}.properties: |
    {{- include "gregor.properties" (dict "Values" $.Values "Release" $.Release "n" $n "size" $size) | nindent 4 }}
  {{- end }}
  {{- with .Values.state }}
  state.yaml: |
    {{- toYaml . | nindent 4 }}
  {{- end }}
