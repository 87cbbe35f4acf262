{{/* What the pods of nodes, hooks and the test share. */}}

{{- define "jackdaw.pod" -}}
automountServiceAccountToken: false
{{- /* A Service named jackdaw would set JACKDAW_PORT, which a node reads as a key. */}}
enableServiceLinks: false
securityContext:
  {{- range $key, $value := .Values.podSecurityContext }}
  {{- if not (kindIs "invalid" $value) }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "jackdaw.container" -}}
image: "{{ .Values.image.repository }}:{{ include "jackdaw.text" .Values.image.tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* A namespace with a quota refuses a container without these. */}}
{{- define "jackdaw.toolResources" -}}
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {cpu: "1", memory: 1Gi}
{{- end }}

{{/* (list ROOT SECRETS IS_OPTIONAL). SECRETS maps a directory in /etc/jackdaw to the name of a Secret. */}}
{{- define "jackdaw.volumes" -}}
{{- $isOptional := last . -}}
- name: tmp
  emptyDir: {medium: Memory, sizeLimit: 16Mi}
- name: chart
  configMap: {name: {{ include "jackdaw.name" (first .) }}, optional: {{ $isOptional }}}
{{- range $directory, $secret := index . 1 }}
- name: {{ $directory }}
  secret: {secretName: {{ quote $secret }}, defaultMode: 288, optional: {{ $isOptional }}} # 0440
{{- end }}
{{- end }}

{{/* Takes SECRETS. */}}
{{- define "jackdaw.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- range prepend (keys . | sortAlpha) "chart" }}
- {name: {{ . }}, mountPath: /etc/jackdaw/{{ . }}, readOnly: true}
{{- end }}
{{- end }}

{{/* Hooks and the test may run wherever a broker may. */}}
{{- define "jackdaw.toolPod" -}}
{{ include "jackdaw.pod" . }}
restartPolicy: Never
nodeSelector: {{ .Values.brokers.nodeSelector | default dict | toJson }}
tolerations: {{ .Values.brokers.tolerations | default list | toJson }}
{{- end }}
