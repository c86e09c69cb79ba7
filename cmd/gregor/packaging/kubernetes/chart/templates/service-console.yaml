{{- if .Values.console.enabled -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}-console
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  # A login is valid on one broker only.
  sessionAffinity: ClientIP
  selector:
    {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: console, port: 9308, targetPort: console, appProtocol: {{ include "gregor.consoleScheme" . }} }
{{- end }}
