{{- $name := include "jackdaw.name" . }}
{{- $rackSource := include "jackdaw.rackSource" . }}
{{- $config := include "jackdaw.config" . | fromJson }}
{{- range $role := list "controller" "broker" }}
{{- $this := list $ $role }}
{{- $values := get $.Values (print $role "s") }}
{{- $isBroker := eq $role "broker" }}
{{- $hasExternal := and $isBroker (ne $.Values.external.type "None") }}
{{- $readsNode := and $isBroker (eq $rackSource "node") }}
{{- $grace := $values.terminationGracePeriodSeconds | default 120 }}
{{- /* A selector is immutable. So the API server refuses another number of controllers where `lookup` does not work. */}}
{{- $voters := ternary "" (printf "\njackdaw/voters: %q" (toString $values.replicas)) $isBroker }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "jackdaw.metadata" (list $ $role (print "-" $role)) | nindent 2 }}
  annotations:
    jackdaw/fixed: {{ include "jackdaw.fixed" $this | quote }}
spec:
  serviceName: {{ $name }}-{{ $role }}s
  replicas: {{ $values.replicas }}
  # After a stop of all pods, the first is not ready without the others. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- print (include "jackdaw.selector" $this) $voters | nindent 6 }}
  template:
    metadata:
      labels: {{- print (include "jackdaw.selector" $this) $voters | nindent 8 }}
        {{- with $values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations: {{- merge (include "jackdaw.nodeFiles" $this | fromJson) ($values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      {{- include "jackdaw.pod" $ | nindent 6 }}
      serviceAccountName: {{ $name }}
      terminationGracePeriodSeconds: {{ $grace }}
      {{- include "jackdaw.placement" $this | nindent 6 }}
      {{- if $readsNode }}
      initContainers:
        - name: rack
          {{- include "jackdaw.container" $ | nindent 10 }}
          {{- include "jackdaw.toolResources" $ | nindent 10 }}
          command: [bash, -c, 'jackdaw kubernetes label "$NODE_NAME" "$RACK_LABEL" >/tmp/rack']
          env:
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: RACK_LABEL, value: {{ quote $.Values.racks.label }}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
      {{- end }}
      containers:
        - name: {{ $role }}
          {{- include "jackdaw.container" $ | nindent 10 }}
          command: [bash, /etc/jackdaw/node/start, {{ $role }}]
          {{- if and $isBroker ($.Values.bucket).secret }}
          envFrom: [{secretRef: {name: {{ quote $.Values.bucket.secret }}}}]
          {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if and $isBroker (eq $rackSource "pod") }}
            - {name: RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ $.Values.racks.label }}']"}}}
            {{- end }}
            {{- include "jackdaw.nodeVariables" $this | nindent 12 }}
          ports:
            - {name: http, containerPort: 9640}
            {{- if $isBroker }}
            - {name: internal, containerPort: 9091}
            - {name: clients, containerPort: 9092}
            - {name: schemas, containerPort: 9641}
            {{- if $hasExternal }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- else }}
            - {name: controller, containerPort: 9093}
            {{- end }}
          {{- /* Not /health: it fails on all nodes while there is no quorum, and a restart would not help. */}}
          {{- $isAlive := "httpGet: {path: /status, port: http}" }}
          {{- if eq (get $config "http.metrics.login.required" | trim | lower) "true" }}
            {{- $isAlive = "tcpSocket: {port: http}" }}
          {{- end }}
          # The recovery of the logs may take an hour.
          startupProbe: { {{- $isAlive }}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 1800}
          livenessProbe: { {{- $isAlive }}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            {{- /* Not the StatefulSet's minReadySeconds: evictions ignore that, and so does Kubernetes 1.33 with Parallel. */}}
            {{- with $.Values.minReadySeconds }}
            initialDelaySeconds: {{ . }}
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop: {exec: {command: [bash, /etc/jackdaw/chart/stop, {{ div $grace 2 | quote }}]}}
          resources: {{ $values.resources | default dict | toJson }}
          volumeMounts: {{- include "jackdaw.nodeMounts" $this | nindent 12 }}
      volumes:
        {{- include "jackdaw.nodeVolumes" (list $ $role false) | nindent 8 }}
        {{- if $readsNode }}
        - name: token
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "jackdaw.metadata" (list $ $role (print "-" $role)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "jackdaw.selector" $this | nindent 6 }}
{{- end }}
