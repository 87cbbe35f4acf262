{{- include "jackdaw.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "jackdaw.metadata" (list . "config" "") | nindent 2 }}
data:
  broker.properties: | {{- include "jackdaw.properties" (list . "broker") | trim | nindent 4 }}
  controller.properties: | {{- include "jackdaw.properties" (list . "controller") | trim | nindent 4 }}
  # For `jackdaw` on the listener INTERNAL.
  node-client.properties: |
    {{- if .Values.security.enabled }}
    security.protocol=SSL
    ssl.ca.location=/etc/jackdaw/tls/ca.crt
    ssl.certificate.location=/etc/jackdaw/tls/tls.crt
    ssl.key.location=/etc/jackdaw/tls/tls.key
    {{- else }}
    security.protocol=PLAINTEXT
    {{- end }}
  # For `jackdaw` on the listener CLIENTS.
  admin-client.properties: |
    {{- if .Values.security.enabled }}
    security.protocol=SASL_SSL
    ssl.ca.location=/etc/jackdaw/tls/ca.crt
    sasl.mechanism=SCRAM-SHA-512
    sasl.username=admin
    sasl.password=${env:ADMIN_PASSWORD}
    config.providers=env
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    {{- else }}
    security.protocol=PLAINTEXT
    {{- end }}
  # The hook that runs before an upgrade still sees the old number.
  brokers: {{ .Values.brokers.replicas | quote }}
  {{- range list "start" "stop" "scale" "test" }}
  {{ . }}: | {{- $.Files.Get (print "files/" .) | replace "\r" "" | trim | nindent 4 }}
  {{- end }}
