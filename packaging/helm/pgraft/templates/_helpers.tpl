{{/* The name of the Service for writes, and the beginning of all other names. */}}
{{- define "pgraft.name" -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name .Chart.Name) .Chart.IsRoot -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" $name) -}}
{{- fail (printf "invalid name %q: use at most 40 lowercase letters, digits and hyphens, and begin with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The labels of the members or the poolers. Takes a list of the context and the component. */}}
{{- define "pgraft.labels" -}}
app.kubernetes.io/name: pgraft
app.kubernetes.io/instance: {{ include "pgraft.name" (first .) | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The labels and annotations of an object. Takes a list of the context and, optionally, a dict with its own. */}}
{{- define "pgraft.metadata" -}}
{{- $own := rest . | first | default dict -}}
{{- $values := (first .).Values -}}
labels: {{ merge dict ($own.labels | default dict) ($values.commonLabels | default dict) | toJson }}
annotations: {{ merge dict ($own.annotations | default dict) ($values.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* The same for pods. Takes a list of the context, the annotations of the chart, and the component. */}}
{{- define "pgraft.podMetadata" -}}
{{- $values := get (first .).Values (print (last .) "s") -}}
{{- $selector := include "pgraft.labels" . | fromYaml -}}
{{- $labels := merge dict ($values.podLabels | default dict) ((first .).Values.commonLabels | default dict) -}}
{{- range concat (keys $selector) (list "statefulset.kubernetes.io/pod-name" "apps.kubernetes.io/pod-index") }}
{{- if hasKey $labels . }}
{{- fail (printf "the chart uses the label %s to identify its pods: remove it from podLabels and commonLabels" .) }}
{{- end }}
{{- end }}
{{- $annotations := merge dict (index . 1) ($values.podAnnotations | default dict) -}}
{{- include "pgraft.metadata" (list (first .) (dict "labels" (merge $selector $labels) "annotations" $annotations)) }}
{{- end }}

{{/* The name of a Secret. Takes a list of the context and the key in existingSecrets. */}}
{{- define "pgraft.secret" -}}
{{ get (first .).Values.existingSecrets (last .) | default (printf "%s-%s" (include "pgraft.name" (first .)) (last .)) }}
{{- end }}

{{/* What the pods have in common. Takes a list of the context and the component. */}}
{{- define "pgraft.pod" -}}
{{- $values := (first .).Values -}}
{{- $own := get $values (print (last .) "s") -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson $values.imagePullSecrets }}
nodeSelector: {{ toJson $values.nodeSelector }}
tolerations: {{ toJson $values.tolerations }}
{{- with $own.affinity }}
affinity: {{ toJson . }}
{{- end }}
{{- with $own.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
securityContext:
  {{- $fixed := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- merge (deepCopy ($values.podSecurityContext | default dict)) $fixed | toYaml | nindent 2 }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: {{ $values.topologyKey }}
    whenUnsatisfiable: DoNotSchedule
    nodeTaintsPolicy: Honor
    labelSelector:
      matchLabels: {{- include "pgraft.labels" . | nindent 8 }}
{{- end }}

{{/* What the containers have in common. */}}
{{- define "pgraft.container" -}}
image: {{ required "set image to the image that you have built from packaging/container" .Values.image | quote }}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* Takes a list of the context and the component. */}}
{{- define "pgraft.budget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "pgraft.name" (first .) }}-{{ last . }}
  {{- include "pgraft.metadata" (list (first .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "pgraft.labels" . | nindent 6 }}
{{- end }}
