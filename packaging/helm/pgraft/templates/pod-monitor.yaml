{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "pgraft.name" . }}
  labels: {{ toJson .Values.podMonitor.labels }}
spec:
  selector:
    matchLabels: {{- include "pgraft.labels" (list . "member") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
