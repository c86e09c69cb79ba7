{{/* The name of the StatefulSet and of its headless Service. It is part of every node's address. */}}
{{- define "gregor.name" -}}
{{- $chart := .Values.nameOverride | default "gregor" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-" $chart) (contains $chart .Release.Name)) }}
{{- end }}

{{/* No label has a version, because selectors and claim templates cannot change. */}}
{{- define "gregor.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "gregor" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels of every object, with those in .extra. None of the user's replaces one that selectors need. */}}
{{- define "gregor.labels" -}}
{{ merge (include "gregor.selector" . | fromYaml) (.extra | default dict) (.Values.commonLabels | default dict) | toYaml }}
{{- end }}

{{/* The label job of the metrics. The alert rules need one for each cluster. */}}
{{- define "gregor.job" -}}
{{ .Release.Namespace }}/{{ include "gregor.name" . }}
{{- end }}

{{/* The broker fills in the namespace, so that rendered manifests work in any. */}}
{{- define "gregor.domain" -}}
{{ include "gregor.name" . }}.${env:POD_NAMESPACE}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Every name that DNS resolves to the Service .service, with commas. */}}
{{- define "gregor.serviceNames" -}}
{{- $qualified := print .service ".${env:POD_NAMESPACE}" -}}
{{ .service }},{{ $qualified }},{{ $qualified }}.svc,{{ $qualified }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The port of pod .n for clients outside. */}}
{{- define "gregor.externalPort" -}}
{{- if ne .Values.external.type "NodePort" }}{{ int .Values.external.port }}
{{- else if kindIs "string" .n }}{port}
{{- else }}{{ add .Values.external.port .n }}
{{- end }}
{{- end }}
