{{- /* An upgrade keeps the random values of the installation. */}}
{{- $name := include "pgraft.name" . }}
{{- $namespace := .Release.Namespace }}
{{- if not .Values.existingSecrets.application }}
{{- $stored := dig "data" "password" "" (lookup "v1" "Secret" $namespace (print $name "-application")) | b64dec }}
{{- $password := .Values.password | default $stored | default (randAlphaNum 32) }}
{{- $login := printf "postgresql://%s:%s@%s" .Values.user (urlquery $password | replace "+" "%20") $name }}
{{- $rest := printf ".%s.svc:5432/%s?sslmode=require" $namespace .Values.database }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-application
  # The volumes also remain, and their database has this password.
  {{- include "pgraft.metadata" (list $ (dict "annotations" (dict "helm.sh/resource-policy" "keep"))) | nindent 2 }}
data:
  username: {{ b64enc .Values.user | quote }}
  password: {{ b64enc $password | quote }}
  uri: {{ print $login $rest | b64enc | quote }}
  read-uri: {{ print $login "-read" $rest | b64enc | quote }}
  session-uri: {{ print $login "-session" $rest | b64enc | quote }}
{{- end }}

{{- if not .Values.existingSecrets.members }}
{{- $stored := dig "data" "secret" "" (lookup "v1" "Secret" $namespace (print $name "-members")) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-members
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
data:
  secret: {{ $stored | default (randAlphaNum 48 | b64enc) | quote }}
{{- end }}

{{- if not .Values.existingSecrets.tls }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-tls
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
data:
  {{- with (lookup "v1" "Secret" $namespace (print $name "-tls")).data }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  {{- $hosts := list }}
  {{- range list $name (print $name "-read") (print $name "-session") }}
  {{- $hosts = concat $hosts (list . (print . "." $namespace) (print . "." $namespace ".svc")) }}
  {{- end }}
  {{- $authority := genCAWithKey (print $name " poolers") 3650 (genPrivateKey "ecdsa") }}
  {{- $pooler := genSignedCertWithKey $name nil $hosts 3650 $authority (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $authority.Cert | quote }}
  tls.crt: {{ b64enc $pooler.Cert | quote }}
  tls.key: {{ b64enc $pooler.Key | quote }}
  {{- end }}
{{- end }}
