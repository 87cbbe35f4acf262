{{/* The properties files. files/start adds what differs between pods. */}}

{{/* A value as text. Helm reads the numbers of a file as floats, and would print 1e+09. */}}
{{- define "jackdaw.text" -}}
{{- if kindIs "slice" . }}
  {{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "jackdaw.text" $item }}{{ end }}
{{- else if and (kindIs "float64" .) (eq (floor .) .) }}
  {{- if ge . 9223372036854775807.0 }}9223372036854775807{{ else }}{{ printf "%.0f" . }}{{ end }}
{{- else }}{{ . }}
{{- end }}
{{- end }}

{{/* (list KEY VALUE): a value of `config` as text. YAML reads on, off, yes and no as booleans, and rounds numbers from 2^53. */}}
{{- define "jackdaw.configText" -}}
{{- $key := first . }}
{{- $value := last . }}
{{- $size := 0.0 }}
{{- if kindIs "float64" $value }}{{ $size = maxf $value (subf 0 $value) }}{{ end }}
{{- if and (kindIs "bool" $value) (eq $key "balancer.mode") }}
  {{- ternary "on" "off" $value }}
{{- else if and (kindIs "bool" $value) (eq $key "default.leader.racks") }}
  {{- fail (printf "config: YAML reads the value of %s as %v; put it in quotes" $key $value) }}
{{- else if and (ge $size 9007199254740992.0) (ne $size 9223372036854775807.0) }}
  {{- fail (printf "config: Helm rounds a number as large as that of %s; put it in quotes" $key) }}
{{- else }}
  {{- include "jackdaw.text" $value }}
{{- end }}
{{- end }}

{{/* (list RESULT PREFIX MAP). `--set config.a.b=1` gives nested maps, and means the key a.b. */}}
{{- define "jackdaw.flatten" -}}
{{- $result := first . }}
{{- $prefix := index . 1 }}
{{- range $key, $value := last . }}
  {{- if kindIs "map" $value }}
    {{- include "jackdaw.flatten" (list $result (printf "%s%s." $prefix $key) $value) }}
  {{- else if not (kindIs "invalid" $value) }}
    {{- /* The longer key comes later in a range, and would override that of --set. */}}
    {{- if not (hasKey $result (print $prefix $key)) }}
      {{- $_ := set $result (print $prefix $key) (include "jackdaw.configText" (list (print $prefix $key) $value)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The value `config`, as JSON with flat keys and texts. */}}
{{- define "jackdaw.config" -}}
{{- $flat := dict }}
{{- include "jackdaw.flatten" (list $flat "" (.Values.config | default dict)) }}
{{- toJson $flat }}
{{- end }}

{{/* (list ROOT ROLE): the keys that the chart decides, as YAML. `config` may not have them. */}}
{{- define "jackdaw.ownKeys" -}}
{{- $ := first . }}
{{- $role := last . }}
{{- $isSecure := $.Values.security.enabled }}
{{- $hasExternal := ne $.Values.external.type "None" }}
{{- $nodes := ternary "SSL" "PLAINTEXT" $isSecure }}
{{- $clients := ternary "SASL_SSL" "PLAINTEXT" $isSecure }}
{{- $voters := list }}
{{- range until (int $.Values.controllers.replicas) }}
  {{- $host := printf "%s-controller-%d.%s" (include "jackdaw.name" $) . (include "jackdaw.podDomain" (list $ "controller")) }}
  {{- $voters = append $voters (printf "%d@%s:9093" (add 1000 .) $host) }}
{{- end }}
process.roles: {{ $role }}
controller.listener.names: CONTROLLER
controller.quorum.voters: {{ join "," $voters }}
{{- /* A subdirectory, because the root of a volume has lost+found and may belong to root. */}}
log.dirs: /var/lib/jackdaw/data/{{ $role }}
http.listeners: http://:9640
default.replication.factor: {{ $.Values.replicationFactor }}
{{- if eq $role "broker" }}
listeners: INTERNAL://:9091,CLIENTS://:9092{{ if $hasExternal }},EXTERNAL://:9094{{ end }}
listener.security.protocol.map: CONTROLLER:{{ $nodes }},INTERNAL:{{ $nodes }},CLIENTS:{{ $clients }}
  {{- if $hasExternal }},EXTERNAL:{{ $clients }}{{ end }}
inter.broker.listener.name: INTERNAL
offsets.topic.replication.factor: {{ $.Values.replicationFactor }}
transaction.state.log.replication.factor: {{ $.Values.replicationFactor }}
{{- /* files/stop may take the other half. */}}
shutdown.grace.period.ms: {{ mul $.Values.brokers.terminationGracePeriodSeconds 500 | quote }}
{{- else }}
listeners: CONTROLLER://:9093
listener.security.protocol.map: CONTROLLER:{{ $nodes }}
{{- end }}
{{- if $isSecure }}
{{- $principal := printf "User:%s" ($.Values.security.tls.subject | default (printf "CN=%s" (include "jackdaw.commonName" $))) }}
ssl.keystore.location: /etc/jackdaw/tls
ssl.truststore.location: /etc/jackdaw/tls/ca.crt
node.principals: {{ printf "*=%s" $principal | quote }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
{{- /* The hooks, and `jackdaw` in a broker's pod, use the certificate of the nodes. */}}
super.users: {{ printf "User:admin;%s" $principal | quote }}
{{- if eq $role "broker" }}
listener.name.internal.ssl.client.auth: required
{{- if $hasExternal }}
listener.name.external.ssl.keystore.location: /etc/jackdaw/external-tls
{{- end }}
{{- else }}
listener.name.controller.ssl.client.auth: required
sasl.bootstrap.users.file: /tmp/users.txt
{{- end }}
{{- else }}
allow.unauthenticated.listeners: "true"
{{- end }}
{{- end }}

{{/* (list ROOT ROLE): the keys that `config` may override, as YAML. */}}
{{- define "jackdaw.defaultKeys" -}}
{{- $ := first . }}
{{- /* One replica less than all, so that a partition takes writes while a pod restarts. */}}
{{- $minimum := sub $.Values.replicationFactor 1 | min 2 | max 1 }}
min.insync.replicas: {{ $minimum }}
{{- if eq (last .) "broker" }}
transaction.state.log.min.isr: {{ $minimum }}
{{- /* The Service has 8081. In the pod, an injected sidecar may have that port. */}}
schema.registry.listeners: {{ ternary "https" "http" $.Values.security.enabled }}://:9641
{{- if $.Values.security.enabled }}
sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256{{ if $.Values.security.kerberosSecret }},GSSAPI{{ end }}
{{- if $.Values.security.kerberosSecret }}
{{- /* A broker has several host names, so it accepts every principal of the keytab. */}}
{{- $entry := `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/etc/jackdaw/kerberos/keytab" principal="*";` }}
listener.name.clients.gssapi.sasl.jaas.config: {{ quote $entry }}
{{- if ne $.Values.external.type "None" }}
listener.name.external.gssapi.sasl.jaas.config: {{ quote $entry }}
{{- end }}
{{- end }}
{{- end }}
{{- if $.Values.racks.enabled }}
replica.selector.class: org.apache.kafka.common.replica.RackAwareReplicaSelector
{{- end }}
{{- end }}
{{- end }}

{{/* (list ROOT ROLE): the properties file of a role. */}}
{{- define "jackdaw.properties" -}}
{{- $own := include "jackdaw.ownKeys" . | fromYaml }}
{{- $config := include "jackdaw.config" (first .) | fromJson }}
{{- $keys := include "jackdaw.defaultKeys" . | fromYaml }}
{{- range $source := list $config $own }}
  {{- range $key, $value := $source }}{{ $_ := set $keys $key $value }}{{ end }}
{{- end }}
{{- if and (get $own "super.users") (get $config "super.users") }}
  {{- $_ := set $keys "super.users" (printf "%s;%s" (get $own "super.users") (get $config "super.users")) }}
{{- end }}
{{- range $key, $value := $keys }}
{{- $key }}={{ toString $value | trim | replace `\` `\\` | replace "\r" `\r` | replace "\n" `\n` }}
{{ end }}
{{- end }}
