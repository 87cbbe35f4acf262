{{- /*
The Services for bootstrapping have only the ready brokers: the pod of a lost host stays until someone deletes it, and a client would wait
for its connection. The others also have the pods that are not ready. A node becomes ready only after the others have reached it, and a
broker leads some partitions while it catches up with others.
*/ -}}
# For bootstrapping inside Kubernetes, and for the page and the schema registry.
apiVersion: v1
kind: Service
metadata: {{- include "jackdaw.metadata" (list . "bootstrap" "") | nindent 2 }}
spec:
  selector: {{- include "jackdaw.selector" (list . "broker") | nindent 4 }}
  ports:
    - {name: clients, port: 9092, targetPort: clients}
    - {name: http, port: 9640, targetPort: http}
    - {name: schemas, port: 8081, targetPort: schemas}
{{- range $role := list "controller" "broker" }}
---
apiVersion: v1
kind: Service
metadata: {{- include "jackdaw.metadata" (list $ $role (printf "-%ss" $role)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "jackdaw.selector" (list $ $role) | nindent 4 }}
  ports:
    - {name: http, port: 9640, targetPort: http}
    {{- if eq $role "broker" }}
    - {name: internal, port: 9091, targetPort: internal}
    - {name: clients, port: 9092, targetPort: clients}
    {{- else }}
    - {name: controller, port: 9093, targetPort: controller}
    {{- end }}
{{- end }}
{{- $external := .Values.external }}
{{- if ne $external.type "None" }}
{{- range $index, $id := prepend (until (int .Values.brokers.replicas) | toStrings) "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata: {{- include "jackdaw.metadata" (list $ "external" (print "-external-" $id)) | nindent 2 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{id}" $id }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- if ne $id "bootstrap" }}
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{- include "jackdaw.selector" (list $ "broker") | nindent 4 }}
  {{- if ne $id "bootstrap" }}
    statefulset.kubernetes.io/pod-name: {{ include "jackdaw.name" $ }}-broker-{{ $id }}
  {{- end }}
  {{- if eq $external.type "LoadBalancer" }}
  # No further hop, and ACLs see the client's address.
  externalTrafficPolicy: Local
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  ports:
    - name: external
      port: 9094
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.nodePort $index }}
      {{- end }}
{{- end }}
{{- end }}
