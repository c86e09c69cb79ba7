{{- if (.Values.prometheusRule).enabled }}
{{- $job := printf "job=%q" (.Values.prometheusRule.job | default (include "gregor.job" .)) }}
{{- $alerts := .Files.Get "files/alerts.yml" | fromYaml }}
{{- /* Each rule looks only at this cluster, so that a second release doubles no alert. */}}
{{- range $alerts.groups }}{{ range .rules }}
  {{- $expr := regexReplaceAll `(gregor_\w+)\{` .expr (print "${1}{" $job ",") }}
  {{- $expr = regexReplaceAll `(gregor_\w+)([^\w{]|$)` $expr (print "${1}{" $job "}${2}") }}
  {{- $_ := set . "expr" (replace `up{job="gregor"}` (print "up{" $job "}") $expr) }}
  {{- $_ := set .labels "namespace" $.Release.Namespace }}
{{- end }}{{ end -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "gregor.name" . }}
  labels:
    {{- include "gregor.labels" (dict "Values" .Values "Release" .Release "extra" .Values.prometheusRule.labels) | nindent 4 }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
