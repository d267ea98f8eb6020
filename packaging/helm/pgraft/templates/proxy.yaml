{{- /*
Each pod of a pooler also runs an HAProxy, which has no secret. It leads to the primary, and carries cancel requests to
the other poolers. Both lists name all possible pods, so scaling restarts none.
*/}}
{{- $name := include "pgraft.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-proxy
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
data: {{- include "pgraft.proxyFiles" . | nindent 2 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-primary
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  selector: {{- include "pgraft.labels" (list . "pooler") | nindent 4 }}
  ports:
    - {name: postgres, port: 5432, targetPort: primary}
{{- /* They exist before their pods, because DNS caches would remember that a name was missing. */}}
{{- range include "pgraft.poolerNumbers" . | fromJsonArray }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-pooler-{{ . }}
  {{- include "pgraft.metadata" (list $) | nindent 2 }}
spec:
  # A pooler that stops still has clients.
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $name }}-pooler-{{ . }}}
  ports:
    - {name: writes, port: 6432}
    - {name: reads, port: 6433}
    - {name: sessions, port: 6434}
{{- end }}

{{- /* Up to the maximum of poolers.count in values.schema.json. */}}
{{- define "pgraft.poolerNumbers" }}{{ untilStep 1 9 1 | toJson }}{{ end }}

{{- define "pgraft.proxyFiles" -}}
{{- $name := include "pgraft.name" . -}}
{{- $poolers := include "pgraft.poolerNumbers" . | fromJsonArray -}}
{{- $ports := dict "writes" 6432 "reads" 6433 "sessions" 6434 -}}
haproxy.cfg: |
  global
    maxconn 2000
    nbthread 1

  # The addresses remain while DNS is down.
  resolvers cluster
    parse-resolv-conf
    timeout resolve 5s
    hold other 7d
    hold refused 7d
    hold timeout 7d

  # See docs/how-to/load-balancers.md. 24 days is the longest timeout.
  defaults
    mode tcp
    retries 0
    option tcpka
    timeout connect 3s
    timeout check 2s
    timeout client 24d
    timeout server 24d
    default-server resolvers cluster resolve-prefer ipv4 init-addr libc,none

  listen primary
    bind :5432
    maxconn 1000
    option httpchk GET /primary
    default-server inter 1s fall 2 rise 1 on-marked-down shutdown-sessions
    {{- range untilStep 1 8 1 }}
    server {{ $name }}-{{ . }} "{{ $name }}-{{ . }}.${DOMAIN}:5432" check port 9100
    {{- end }}
  {{- range $pooler := $poolers }}
  {{- range $program, $port := $ports }}

  listen {{ $program }}-{{ $pooler }}
    bind /run/peers/.s.PGSQL.{{ $pooler }}{{ mod $port 1000 }}
    timeout client 10s
    timeout server 10s
    {{- /* PgBouncer before 1.25 crashes if the socket is closed before it has sent the request. */}}
    tcp-request inspect-delay 10s
    tcp-request content accept if { req.len gt 0 }
    server pooler "{{ $name }}-pooler-{{ $pooler }}.${DOMAIN}:{{ $port }}"
  {{- end }}
  {{- end }}
{{- /*
PgBouncer drops a cancel request that arrives while it connects to the same peer for another one. A Unix socket connects
at once. The default pool_size would drop requests, too.
*/}}
{{- range $program, $port := $ports }}
{{ $program }}.ini: |
  [peers]
  {{- range $poolers }}
  {{ . }} = host=/run/peers port={{ . }}{{ mod $port 1000 }} pool_size=1000
  {{- end }}
{{- end }}
{{- end }}
