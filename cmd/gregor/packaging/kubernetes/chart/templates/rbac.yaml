{{- if eq (include "gregor.rackSource" .) "node" }}
{{- $name := include "gregor.name" . }}
{{- $role := printf "%s:%s:zone" .Release.Namespace $name }}
{{- if not .Values.serviceAccountName -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
{{ end -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels:
    {{- include "gregor.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ .Values.serviceAccountName | default $name | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
