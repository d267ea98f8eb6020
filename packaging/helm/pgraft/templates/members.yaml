{{- $name := include "pgraft.name" . }}
{{- $member := list . "member" }}
{{- $count := int .Values.members.count }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if gt (int .spec.replicas) (add $count 2) }}
{{- fail "lower members.count by 2 at a time, because a majority of the present members must keep running" }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  replicas: {{ $count }}
  # The number of a pod is its node id.
  ordinals: {start: 1}
  serviceName: {{ $name }}
  # No member is ready before a majority runs.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "pgraft.labels" $member | nindent 6 }}
  template:
    metadata:
      {{- include "pgraft.podMetadata" (list . dict "member") | nindent 6 }}
    spec:
      {{- include "pgraft.pod" $member | nindent 6 }}
      # pgraft.stop_wait, and time for the handover and the shutdown
      terminationGracePeriodSeconds: 120
      containers:
        - name: postgres
          {{- include "pgraft.container" . | nindent 10 }}
          # They do not depend on the number of members, so scaling restarts no pod.
          args:
            {{- $settings := list
              "failover=on"
              (print "cluster_id=" $name)
              "name=$(POD_NAME)"
              "node_id=$(POD_NUMBER)"
              "address=$(POD_NAME)"
              "listen_address=*"
              (printf "initial_cluster=%[1]s-1=%[1]s-1:7001,%[1]s-2=%[1]s-2:7001,%[1]s-3=%[1]s-3:7001" $name)
              "stop_wait=60s"
              "metrics_enabled=on"
              "metrics_address=0.0.0.0" }}
            {{- if .Values.members.declared }}
            {{- $settings = append $settings "members_file=/etc/pgraft/list/members" }}
            {{- else if gt $count 3 }}
            {{- fail "more than 3 members need members.declared" }}
            {{- end }}
            {{- range $settings }}
            - -c
            - {{ print "pgraft." . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NUMBER
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - {name: POSTGRES_USER, value: {{ quote .Values.user }}}
            - {name: POSTGRES_DB, value: {{ quote .Values.database }}}
            - {name: POSTGRES_PASSWORD_FILE, value: /etc/pgraft/application/password}
            - {name: PGRAFT_SECRET_FILE, value: /etc/pgraft/members/secret}
            {{- range .Values.members.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: postgres, containerPort: 5432}
            - {name: peer, containerPort: 7001}
            - {name: metrics, containerPort: 9100}
          resources: {{ toJson .Values.members.resources }}
          # Ready means that the next member may stop. There is no liveness probe: the worker restarts by itself.
          readinessProbe:
            httpGet: {port: metrics, path: /read-only-sync}
            periodSeconds: 2
            timeoutSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: list, mountPath: /etc/pgraft/list}
            - {name: application, mountPath: /etc/pgraft/application}
            - {name: members, mountPath: /etc/pgraft/members}
            - {name: run, mountPath: /run/postgresql}
            - {name: tmp, mountPath: /tmp}
            - {name: shm, mountPath: /dev/shm}
            {{- range .Values.members.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: list, configMap: {name: {{ $name }}-members}}
        - name: application
          secret: {secretName: {{ include "pgraft.secret" (list . "application") }}, defaultMode: 0440}
        - name: members
          secret: {secretName: {{ include "pgraft.secret" (list . "members") }}, defaultMode: 0440}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        - {name: shm, emptyDir: {medium: Memory}}
        {{- range .Values.members.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.members.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.members.storage }}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-members
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
data:
  members: |
    {{- range untilStep 1 (int (add1 $count)) 1 }}
    {{ . }}={{ $name }}-{{ . }}:7001
    {{- end }}
---
{{ include "pgraft.budget" $member }}
{{- /*
Each member has a Service, whose address outlasts the pod and any DNS cache. There are two more, because the pods that
a lower count ends still need theirs to hand over.
*/}}
{{- range untilStep 1 (int (add1 (min 7 (add $count 2)))) 1 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ . }}
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-{{ . }}}
  ports:
    - {name: postgres, port: 5432}
    - {name: peer, port: 7001}
    - {name: metrics, port: 9100}
{{- end }}
