{{- $name := include "jackdaw.name" . -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "jackdaw.metadata" (list . "account" "") | nindent 2 }}
  {{- with (.Values.bucket).serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- if eq (include "jackdaw.rackSource" .) "node" }}
{{- $role := printf "%s:%s:rack" .Release.Namespace $name }}
---
# Only the init container that reads the rack has a token.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels: {{- include "jackdaw.labels" (list . "account") | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels: {{- include "jackdaw.labels" (list . "account") | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
