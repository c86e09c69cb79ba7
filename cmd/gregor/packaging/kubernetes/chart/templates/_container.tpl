{{/* What the broker's container and the init containers have in common. */}}
{{- define "gregor.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
# The image's entry point would read KAFKA_ variables.
command: [gregor]
env:
  - name: POD_NAME
    valueFrom: {fieldRef: {fieldPath: metadata.name}}
  - name: POD_NAMESPACE
    valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
  {{- with .Values.extraEnv }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .Values.resources }}
resources:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - {name: data, mountPath: /var/lib/kafka/data}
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
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
