{{- $name := include "gregor.name" . }}
{{- /* Only an upgrade that removes pods has this hook. lookup finds nothing in helm template. */}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $set (gt (int $set.spec.replicas) (int .Values.replicas)) -}}
{{- /* Under the brokers' labels, their Services and their disruption budget would count this pod. */}}
{{- $labels := include "gregor.labels" (dict "Values" .Values "Release" .Release "extra" .Values.podLabels) | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/name" (print $name "-needs-a-drain") -}}
apiVersion: batch/v1
kind: Job
metadata:
  # Helm's error shows this name.
  name: {{ $name }}-needs-a-drain
  labels:
    {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        {{- toYaml $labels | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "gregor.podSettings" . | nindent 6 }}
      containers:
        - name: check
          {{- include "gregor.container" . | nindent 10 }}
          command: [sh, -c, {{ .Files.Get "files/drained.sh" | replace "\r" "" | replace "$" "$$" | toJson }}]
          env:
            - {name: NAME, value: {{ quote $name }}}
            - {name: FROM, value: "{{ int $set.spec.replicas }}"}
            - {name: TO, value: "{{ int .Values.replicas }}"}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: 500m, memory: 64Mi}
{{- end }}
