{{- $name := include "pgraft.name" . }}
{{- $pooler := list . "pooler" }}
# Not a Deployment, because each name of a pod has a role in the database.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-pooler
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  replicas: {{ .Values.poolers.count }}
  ordinals: {start: 1}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "pgraft.labels" $pooler | nindent 6 }}
  template:
    metadata:
      {{- $checksums := dict "checksum/settings" (sha256sum .Values.poolers.settings) }}
      {{- $_ := set $checksums "checksum/proxy" (include "pgraft.proxyFiles" . | sha256sum) }}
      {{- include "pgraft.podMetadata" (list . $checksums "pooler") | nindent 6 }}
    spec:
      {{- include "pgraft.pod" $pooler | nindent 6 }}
      # Only the setup has the secret of the members.
      initContainers:
        - name: setup
          {{- include "pgraft.container" . | nindent 10 }}
          args:
            - pooler-setup
            - --name=$(POD_NAME)
            - --cert=/etc/pgraft/tls/tls.crt
            - --key=/etc/pgraft/tls/tls.key
            - {{ $name }}-1
            - {{ $name }}-2
            - {{ $name }}-3
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: PGRAFT_SECRET_FILE, value: /etc/pgraft/members/secret}
          resources: {{ toJson .Values.poolers.resources }}
          volumeMounts:
            - {name: members, mountPath: /etc/pgraft/members}
            - {name: proxy, mountPath: /etc/pgraft/peers}
            {{- include "pgraft.poolerMounts" . | nindent 12 }}
      containers:
        - name: pooler
          {{- include "pgraft.container" . | nindent 10 }}
          args: [pooler]
          ports:
            - {name: writes, containerPort: 6432}
            - {name: reads, containerPort: 6433}
            - {name: sessions, containerPort: 6434}
          resources: {{ toJson .Values.poolers.resources }}
          # The Service still sends new connections for a moment.
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          readinessProbe:
            tcpSocket: {port: writes}
            periodSeconds: 2
          volumeMounts:
            - {name: peers, mountPath: /run/peers}
            {{- include "pgraft.poolerMounts" . | nindent 12 }}
        - name: proxy
          {{- include "pgraft.container" . | nindent 10 }}
          # HAProxy needs complete names. The first search domain is that of the namespace.
          args:
            - sh
            - -c
            - DOMAIN=`awk '$1 == "search" {print $2}' /etc/resolv.conf` exec haproxy -db -f /etc/haproxy/haproxy.cfg
          ports:
            - {name: primary, containerPort: 5432}
          resources: {{ toJson .Values.poolers.proxyResources }}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
          # Until its first checks, HAProxy takes each member for the primary.
          startupProbe:
            tcpSocket: {port: primary}
            initialDelaySeconds: 4
            periodSeconds: 1
            failureThreshold: 120
          volumeMounts:
            - {name: proxy, mountPath: /etc/haproxy}
            - {name: peers, mountPath: /run/peers}
      volumes:
        - name: members
          secret: {secretName: {{ include "pgraft.secret" (list . "members") }}, defaultMode: 0440}
        - name: tls
          secret: {secretName: {{ include "pgraft.secret" (list . "tls") }}, defaultMode: 0440}
        - {name: settings, configMap: {name: {{ $name }}-pooler}}
        - name: proxy
          projected:
            sources:
              - configMap: {name: {{ $name }}-proxy}
              - downwardAPI:
                  items: [{path: id, fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}]
        - {name: peers, emptyDir: {}}
        - {name: files, emptyDir: {}}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-pooler
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
data:
  local.ini: {{ quote .Values.poolers.settings }}
---
{{ include "pgraft.budget" $pooler }}
{{- range $suffix, $port := dict "" "writes" "-read" "reads" "-session" "sessions" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}{{ $suffix }}
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  selector: {{- include "pgraft.labels" $pooler | nindent 4 }}
  ports:
    - {name: postgres, port: 5432, targetPort: {{ $port }}}
{{- end }}

{{- define "pgraft.poolerMounts" -}}
- {name: tls, mountPath: /etc/pgraft/tls}
- {name: settings, mountPath: /etc/pgraft-pooler/local.ini, subPath: local.ini}
- {name: files, mountPath: /var/lib/postgresql}
- {name: run, mountPath: /run/postgresql}
- {name: tmp, mountPath: /tmp}
{{- end }}
