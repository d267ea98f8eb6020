{{- if .Values.networkPolicy.enabled }}
{{- $name := include "pgraft.name" . }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-member
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "pgraft.labels" (list . "member") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 5432}, {port: 7001}]
      from:
        - podSelector:
            matchLabels: {{- include "pgraft.labels" (list . "member") | nindent 14 }}
    - ports: [{port: 5432}, {port: 9100}]
      from:
        - podSelector:
            matchLabels: {{- include "pgraft.labels" (list . "pooler") | nindent 14 }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 9100}]
      from: {{ toJson . }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-pooler
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "pgraft.labels" (list . "pooler") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Cancel requests for the clients of this pooler.
    - ports: [{port: 6432}, {port: 6433}, {port: 6434}]
      from:
        - podSelector:
            matchLabels: {{- include "pgraft.labels" (list . "pooler") | nindent 14 }}
    {{- /* A rule without peers would admit everybody. */}}
    {{- with .Values.networkPolicy.clients }}
    - ports: [{port: 6432}, {port: 6433}, {port: 6434}]
      from: {{ toJson . }}
    {{- end }}
    {{- with .Values.networkPolicy.primaryClients }}
    - ports: [{port: 5432}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
