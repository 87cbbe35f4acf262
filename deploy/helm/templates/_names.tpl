{{/* Names and labels. A template takes the root context, or (list ROOT ROLE). */}}

{{- define "jackdaw.name" -}}
{{ .Release.Name }}{{ if not (contains "jackdaw" .Release.Name) }}-jackdaw{{ end }}
{{- end }}

{{- define "jackdaw.selector" -}}
app.kubernetes.io/name: jackdaw
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "jackdaw.labels" -}}
{{ include "jackdaw.selector" . }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* (list ROOT COMPONENT SUFFIX): the start of an object's metadata. */}}
{{- define "jackdaw.metadata" -}}
{{- $ := first . -}}
name: {{ include "jackdaw.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels: {{- include "jackdaw.labels" (initial .) | nindent 2 }}
{{- end }}

{{- define "jackdaw.serviceDomain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The domain of a role's pods: that of its headless Service. */}}
{{- define "jackdaw.podDomain" -}}
{{ include "jackdaw.name" (first .) }}-{{ last . }}s.{{ include "jackdaw.serviceDomain" (first .) }}
{{- end }}

{{- define "jackdaw.bootstrap" -}}
{{ include "jackdaw.name" . }}.{{ include "jackdaw.serviceDomain" . }}:9092
{{- end }}

{{/* ---- Certificates and users. ---- */}}

{{- define "jackdaw.commonName" -}}
{{ printf "%s.%s" (include "jackdaw.name" .) .Release.Namespace | trunc 64 }}
{{- end }}

{{/* Wildcards, so that a new broker needs no new certificate. */}}
{{- define "jackdaw.nodeNames" -}}
{{- $name := include "jackdaw.name" . }}
{{- $namespace := .Release.Namespace }}
{{- toJson (list
      (printf "*.%s" (include "jackdaw.podDomain" (list . "broker")))
      (printf "*.%s" (include "jackdaw.podDomain" (list . "controller")))
      (printf "%s.%s" $name (include "jackdaw.serviceDomain" .))
      (printf "%s.%s.svc" $name $namespace) (printf "%s.%s" $name $namespace) $name) }}
{{- end }}

{{- define "jackdaw.externalName" -}}
{{ regexReplaceAll `^[^.]*\{id\}[^.]*` .Values.external.host "*" }}
{{- end }}

{{- define "jackdaw.externalIsAddress" -}}
{{ if regexMatch `^[0-9.]+$` .Values.external.host }}true{{ end }}
{{- end }}

{{- define "jackdaw.tlsSecret" -}}
{{ .Values.security.tls.secret | default (printf "%s-tls" (include "jackdaw.name" .)) }}
{{- end }}

{{/* Generated Secrets are immutable, so another host needs another Secret. */}}
{{- define "jackdaw.externalSecret" -}}
{{- $hash := include "jackdaw.externalName" . | sha256sum | trunc 8 }}
{{- .Values.external.tlsSecret | default (printf "%s-external-%s" (include "jackdaw.name" .) $hash) }}
{{- end }}

{{- define "jackdaw.usersSecret" -}}
{{ .Values.security.usersSecret | default (printf "%s-users" (include "jackdaw.name" .)) }}
{{- end }}

{{/* From Kubernetes 1.35, a pod has the zone and the region of its node as labels (KEP-4742). */}}
{{- define "jackdaw.rackSource" -}}
{{- $isCopied := has .Values.racks.label (list "topology.kubernetes.io/zone" "topology.kubernetes.io/region") }}
{{- if not .Values.racks.enabled }}none
{{- else if and $isCopied (semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version) }}pod
{{- else }}node
{{- end }}
{{- end }}
