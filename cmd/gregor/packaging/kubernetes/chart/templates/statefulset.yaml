{{- $name := include "gregor.name" . }}
{{- $pod := include "gregor.pod" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
  annotations:
    gregor/chart: {{ .Chart.Name | quote }}
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}
  # No node is ready before the others run, so an ordered start would never end. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a deleted pod may return with the values that a stuck rollout was meant to correct.
    rollingUpdate: {partition: 0}
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "gregor.selector" . | nindent 6 }}
  template:
    {{- $pod | nindent 4 }}
  {{- if not .Values.storage.ephemeral }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
  {{- end }}
