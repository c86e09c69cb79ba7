{{- if (.Values.networkPolicy).enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "gregor.name" . }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "gregor.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # The brokers, and the check before scaling down.
    - from:
        - podSelector:
            matchLabels:
              {{- include "gregor.selector" . | nindent 14 }}
    - ports: [{port: 9404}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: {{ include "gregor.name" . }}-needs-a-drain
        {{- .Values.networkPolicy.metricsFrom | default (list (dict "namespaceSelector" dict)) | toYaml | nindent 8 }}
    # Clients, the console and the registry.
    - ports: [{port: 9092}, {port: 9308}, {port: 8081}]
      from:
        {{- .Values.networkPolicy.clientsFrom | default (list (dict "podSelector" dict)) | toYaml | nindent 8 }}
    {{- if .Values.external.enabled }}
    # Load balancers and node ports may replace the client's address, so external.sourceRanges limits this port.
    - ports: [{port: 9094}]
    {{- end }}
{{- end }}
