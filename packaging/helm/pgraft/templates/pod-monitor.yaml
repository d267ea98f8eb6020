{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "pgraft.name" . }}
  {{- include "pgraft.metadata" (list $ (dict "labels" .Values.podMonitor.labels)) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "pgraft.labels" (list . "member") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
