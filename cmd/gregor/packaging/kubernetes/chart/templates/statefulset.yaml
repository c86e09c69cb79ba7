{{- $name := include "gregor.name" . }}
{{- $clustered := gt (int .Values.replicas) 1 }}
{{- $file := "/etc/gregor/config/$(POD_NAME).properties" }}
{{- /* Scaling must not restart the pods that stay: with two of five gone, a third would cost the majority. */}}
{{- $settings := include "gregor.properties" (dict "Values" .Values "Release" .Release "n" 0 "size" (ternary 3 1 $clustered)) }}
{{- with .Values.state }}{{ $settings = print $settings (toJson .) }}{{ end }}
{{- if .Values.external.enabled }}{{ $settings = print $settings .Values.external.type .Values.external.host }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}
  # No node is ready before the others run, so an ordered start would never end. Updates still go one by one.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "gregor.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "gregor.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/config" (sha256sum $settings)) (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # Otherwise each Service of the namespace adds variables, such as GREGOR_PORT, that look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      securityContext:
        {{- $restricted := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
        {{- merge (deepCopy (.Values.podSecurityContext | default dict)) $restricted | toYaml | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if $clustered }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "gregor.labels" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            {{- if or (contains "zone" .) (eq $.Values.antiAffinity "preferred") }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels:
                    {{- include "gregor.labels" $ | nindent 20 }}
            {{- end }}
            {{- end }}
      {{- end }}
      {{- if and .Values.auth.secretName (not $clustered) }}
      # A new cluster creates these users by itself, and a single broker does not.
      initContainers:
        {{- range list "admin" "broker" }}
        - name: add-{{ . }}
          {{- include "gregor.container" $ | nindent 10 }}
          args: [user, add, {{ . }}, --replace, --password-file, /etc/gregor/auth/{{ . }}-password, --config, {{ quote $file }}]
        {{- end }}
      {{- end }}
      containers:
        - name: gregor
          {{- include "gregor.container" . | nindent 10 }}
          args: [serve, --config, {{ quote $file }}{{ if .Values.state }}, --apply, /etc/gregor/config/state.yaml{{ end }}]
          ports:
            - {name: client, containerPort: 9092}
            - {name: internal, containerPort: 9093}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if .Values.console.enabled }}
            - {name: console, containerPort: 9308}
            {{- end }}
            {{- if include "gregor.hasRegistry" . }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            - {name: metrics, containerPort: 9404}
          # A node is live while it recovers its logs, waits for the others or has a hung disk: a restart cures none.
          startupProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /health/live, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Rollouts and evictions wait for this, so it must not pass before the node has copied its replicas.
          readinessProbe:
            httpGet: {path: /health/replicated, port: metrics}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
        {{- end }}
        {{- with .Values.auth.secretName }}
        - name: auth
          secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
        {{- end }}
        {{- with (.Values.remote).secretName }}
        - name: remote
          secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
        {{- end }}
        {{- with (.Values.passwordEncoder).secretName }}
        - name: encoder
          secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if .Values.storage.ephemeral }}
        - name: data
          emptyDir: {sizeLimit: {{ .Values.storage.size }}}
        {{- end }}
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
