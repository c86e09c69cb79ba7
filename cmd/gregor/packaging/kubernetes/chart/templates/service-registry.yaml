{{- if include "gregor.hasRegistry" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" . }}-registry
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "gregor.selector" . | nindent 4 }}
  ports:
    - {name: registry, port: 8081, targetPort: registry, appProtocol: {{ include "gregor.consoleScheme" . }} }
{{- end }}
