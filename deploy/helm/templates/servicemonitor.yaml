{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "jackdaw.metadata" (list . "monitoring" "") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The headless Services.
  selector:
    matchLabels:
      app.kubernetes.io/name: jackdaw
      app.kubernetes.io/instance: {{ quote .Release.Name }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [broker, controller]}
  endpoints:
    - port: http
      path: /metrics
      interval: 15s
      # The labels that deploy/monitoring/alerts.yml and the dashboard need. A pod's address changes; its name does not.
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_container_name], targetLabel: job, replacement: jackdaw-$1}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, targetLabel: cluster, replacement: "{{ .Release.Namespace }}/{{ .Release.Name }}"}
{{- end }}
