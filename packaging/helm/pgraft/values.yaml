# See docs/how-to/kubernetes.md in the sources of pgraft.

# The image that you have built from packaging/container. Required.
image: ""
imagePullSecrets: []

# The role of the application, and the database that it owns. Only the first start reads them.
user: app
database: app
# Empty for a random one.
password: ""

# Names of Secrets that replace those of the chart. Use them with tools that only render the chart, such as Argo CD.
existingSecrets:
  # The key "password". The chart then creates no Secret with URIs.
  application: ""
  # The key "secret", with at least 32 random characters. It gives access to all data.
  members: ""
  # The keys "tls.crt" and "tls.key", which the poolers present to applications.
  tls: ""

members:
  # 3, 5 or 7. Change it by 2 at a time.
  count: 3
  # Whether the leader adds and removes members, and restores those that have lost their volume.
  declared: true
  storage: 8Gi
  # Empty for the default class.
  storageClass: ""
  # A CPU limit would delay the renewal of leases.
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 1Gi}
  # Further entries for the container, for example for /docker-entrypoint-initdb.d or /etc/pgbackrest.
  env: []
  volumes: []
  volumeMounts: []
  # For the pods. A change restarts them in turn.
  podLabels: {}
  podAnnotations: {}
  affinity: {}
  priorityClassName: ""

poolers:
  # At most 8.
  count: 2
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # For the HAProxy in each pod.
  proxyResources:
    requests: {cpu: 10m, memory: 32Mi}
  # The content of local.ini, with your settings of PgBouncer, such as "default_pool_size = 50". A change restarts
  # the poolers.
  settings: ""
  # As for the members.
  podLabels: {}
  podAnnotations: {}
  affinity: {}
  priorityClassName: ""

# For all objects and pods, but not for the claims of volumes.
commonLabels: {}
commonAnnotations: {}

# The members have different values of this label of the nodes, if there are enough. So have the poolers.
topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
# Any user id works. If the platform assigns the ids, set these to null.
podSecurityContext:
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999

networkPolicy:
  enabled: true
  # The peers that may connect to the poolers. The default is all pods of the namespace.
  clients:
    - podSelector: {}
  # The peers that may use the Service for the primary, which also admits superusers and roles for replication.
  primaryClients: []
  # The peers that may read the metrics and the status page, which have no password.
  monitoring: []

# For the Prometheus operator. Also admit Prometheus in networkPolicy.monitoring.
podMonitor:
  enabled: false
  labels: {}
