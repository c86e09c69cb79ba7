{{/* The name of the StatefulSet and of its headless Service. It is part of every node's address. */}}
{{- define "gregor.name" -}}
{{ if contains "gregor" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-gregor{{ end }}
{{- end }}

{{/* No label has a version, because selectors and claim templates cannot change. */}}
{{- define "gregor.labels" -}}
app.kubernetes.io/name: gregor
app.kubernetes.io/instance: {{ .Release.Name | quote }}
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
{{ add .Values.external.port (ternary .n 0 (eq .Values.external.type "NodePort")) }}
{{- end }}
