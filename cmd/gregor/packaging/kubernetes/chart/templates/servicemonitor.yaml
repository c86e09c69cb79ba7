{{- if (.Values.serviceMonitor).enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "gregor.name" . }}
  labels:
    {{- include "gregor.labels" (dict "Values" .Values "Release" .Release "extra" .Values.serviceMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "gregor.selector" . | nindent 6 }}
  endpoints:
    # Only the headless Service has this port, and it also lists the pods that are not ready.
    - port: metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ quote . }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "gregor.job" . | quote }}}
{{- end }}
