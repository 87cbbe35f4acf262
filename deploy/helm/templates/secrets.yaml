{{- /*
An upgrade reads the generated Secrets back. They are immutable: `helm template` generates other contents each time, and applying those
must fail instead of locking the clients out. They outlast the release, as the volumes do.
*/}}
{{- define "jackdaw.secret" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "jackdaw.labels" (list .root "secret") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
type: {{ ternary "kubernetes.io/tls" "Opaque" (hasKey .data "tls.key") }}
immutable: true
data: {{- toYaml .data | nindent 2 }}
{{- end }}

{{- if .Values.security.enabled }}
{{- $namespace := .Release.Namespace }}
{{- $tls := .Values.security.tls }}

{{- if not .Values.security.usersSecret }}
  {{- $name := include "jackdaw.usersSecret" . }}
  {{- $data := (lookup "v1" "Secret" $namespace $name).data | default (dict "admin" (randAlphaNum 32 | b64enc)) }}
  {{- include "jackdaw.secret" (dict "root" . "name" $name "data" $data) }}
{{- end }}

{{- $certificates := list }}
{{- if not $tls.secret }}
  {{- $names := include "jackdaw.nodeNames" . | fromJsonArray }}
  {{- $certificates = list (dict "secret" (include "jackdaw.tlsSecret" .) "cn" (include "jackdaw.commonName" .) "names" $names "addresses" list) }}
  {{- if and (ne .Values.external.type "None") (not .Values.external.tlsSecret) }}
    {{- $external := dict "secret" (include "jackdaw.externalSecret" .) "cn" "jackdaw external" "names" list "addresses" list }}
    {{- $_ := set $external (ternary "names" "addresses" (empty (include "jackdaw.externalIsAddress" .))) (list (include "jackdaw.externalName" .)) }}
    {{- $certificates = append $certificates $external }}
  {{- end }}
{{- end }}

{{- if $tls.issuerRef }}
{{- range $certificates }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .secret }}
  namespace: {{ quote $namespace }}
  labels: {{- include "jackdaw.labels" (list $ "secret") | nindent 4 }}
spec:
  secretName: {{ .secret }}
  issuerRef: {{ toJson $tls.issuerRef }}
  commonName: {{ quote .cn }}
  {{- with .names }}
  dnsNames: {{ toJson . }}
  {{- end }}
  {{- with .addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
{{- end }}

{{- else if $certificates }}
  {{- $name := printf "%s-ca" (include "jackdaw.name" .) }}
  {{- $data := (lookup "v1" "Secret" $namespace $name).data }}
  {{- if not $data }}
    {{- $new := genCAWithKey "Jackdaw CA" 3650 (genPrivateKey "ecdsa") }}
    {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) }}
  {{- end }}
  {{- include "jackdaw.secret" (dict "root" . "name" $name "data" $data) }}
  {{- $ca := buildCustomCert (get $data "tls.crt") (get $data "tls.key") }}
  {{- range $certificates }}
    {{- $data := (lookup "v1" "Secret" $namespace .secret).data }}
    {{- if not $data }}
      {{- $new := genSignedCertWithKey .cn .addresses .names 3650 $ca (genPrivateKey "ecdsa") }}
      {{- $data = dict "tls.crt" (b64enc $new.Cert) "tls.key" (b64enc $new.Key) "ca.crt" (b64enc $ca.Cert) }}
    {{- else if ne (get $data "ca.crt") (b64enc $ca.Cert) }}
      {{- fail (printf "the Secret %s is not from the CA in the Secret %s; restore that one, or delete both and then all pods" .secret $name) }}
    {{- end }}
    {{- include "jackdaw.secret" (dict "root" $ "name" .secret "data" $data) }}
  {{- end }}
{{- end }}
{{- end }}
