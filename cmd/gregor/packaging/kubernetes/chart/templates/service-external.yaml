{{- $external := .Values.external }}
{{- range $n := until (ternary (int .Values.replicas) 0 $external.enabled) }}
{{- $port := include "gregor.externalPort" (dict "Values" $.Values "n" $n) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "gregor.name" $ }}-{{ $n }}-external
  labels:
    {{- include "gregor.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ $key }}: {{ replace "{n}" (toString $n) $value | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  # A pod that is catching up may already lead partitions.
  publishNotReadyAddresses: true
  {{- if and (eq $external.type "LoadBalancer") $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
  {{- end }}
  selector:
    {{- include "gregor.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ include "gregor.name" $ }}-{{ $n }}
  ports:
    - name: external
      port: {{ $port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
