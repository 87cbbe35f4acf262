{{- $secrets := dict }}
{{- if .Values.security.enabled }}
  {{- $secrets = dict "tls" (include "jackdaw.tlsSecret" .) "users" (include "jackdaw.usersSecret" .) }}
{{- end -}}
apiVersion: v1
kind: Pod
metadata: {{- include "jackdaw.metadata" (list . "test" "-test") | nindent 2 }}
  annotations:
    helm.sh/hook: test
    # The pod stays, for `helm test --logs`.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "jackdaw.toolPod" . | nindent 2 }}
  containers:
    - name: test
      {{- include "jackdaw.container" . | nindent 6 }}
      {{- include "jackdaw.toolResources" . | nindent 6 }}
      command: [bash, /etc/jackdaw/chart/test]
      env:
        - {name: JACKDAW_BOOTSTRAP, value: {{ include "jackdaw.bootstrap" . | quote }}}
        - {name: JACKDAW_COMMAND_CONFIG, value: /etc/jackdaw/chart/admin-client.properties}
      volumeMounts: {{- include "jackdaw.mounts" $secrets | nindent 8 }}
  volumes: {{- include "jackdaw.volumes" (list . $secrets false) | nindent 4 }}
