# See docs/how-to/kubernetes.md.

image:
  # Required: where you pushed the image of deploy/container.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# The number of nodes: at least `replicationFactor`, or 1 for development.
replicas: 3

# These two apply only when the cluster is formed. With `groups: auto`, the
# cluster adds groups as it grows, and in standalone mode it starts with one. A
# number keeps them fixed. To change that later, run `coatcheck auto-groups`.
groups: auto
replicationFactor: 3

# More settings of coatcheckd (docs/reference/configuration.md).
settings:
  log-format: json
  # Set this for programs written for a single Redis server. Cluster clients
  # must then start at port 7414.
  # redis-mode: standalone

# The node sizes its caches by the memory limit. It runs one thread for each two
# cores and each GiB of its limits, up to four. CPU requests do not count:
# without a CPU limit, it sees all cores. `settings.threads` overrides this.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

# Each node's volume. Kubernetes does not let an upgrade alone change these:
# see "Grow the volumes" in the guide.
storage:
  size: 10Gi
  className: ""

auth:
  # Form the cluster with the user `admin`. TLS requires this.
  enabled: true
  # A secret with the key `password`. By default, the chart generates one.
  existingSecret: ""
  # The password of the user `default`, as in Redis; or the name of a secret
  # that has it under the key `password`. Nodes read it when they start.
  requirepass: ""
  requirepassSecret: ""

# Set one of these to use TLS on all ports.
tls:
  # A secret with the keys tls.crt, tls.key and ca.crt.
  existingSecret: ""
  certManager:
    # Such as {name: my-ca, kind: ClusterIssuer}. It must provide ca.crt.
    issuerRef: {}
    # More names by which clients reach the cluster.
    dnsNames: []

# At most one node per machine: required, preferred or none.
antiAffinity: required

zones:
  # Spread the pods evenly across zones: required, preferred or none.
  spread: preferred
  # The label of the machines that names their zone.
  topologyKey: topology.kubernetes.io/zone
  # The label of a pod from which the node takes its zone.
  podLabel: topology.kubernetes.io/zone

http:
  # Serve keys and Redis commands on port 7413 of the service.
  api: false
  # Serve the web console there. Requires `api`.
  console: false
  # More host names that requests may use, such as that of an ingress.
  names: []

service:
  type: ClusterIP
  annotations: {}

networkPolicy:
  # Only the nodes may reach the peer port.
  enabled: true
  # Who may reach the other ports, as a policy's `from` list. Empty: anyone.
  clients: []

serviceMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  interval: 15s
  # How often the alert rules expect a backup: daily, weekly or none. The
  # default is daily with backup.enabled, and none without it.
  backups: ""
  labels: {}
  # A secret with the `username` and `password` of a user with the role
  # `operator`. Without it, the metrics need no login.
  existingSecret: ""

backup:
  enabled: false
  schedule: "17 3 * * *"
  # The number of backups to keep.
  keep: 7
  # Capture all groups at one point in time. true and "auto": fail the job if
  # that is impossible; false: do not try.
  consistent: auto
  # A backup that takes longer is stopped.
  deadlineSeconds: 21600
  # REMOTE:PATH, to use an rclone remote instead of a volume.
  remote: ""
  # The volume for backups. By default, the chart creates one.
  existingClaim: ""
  size: 50Gi
  className: ""

# Continuous backup, for restores to a point in time.
archive:
  enabled: false
  # How far back a restore can go. Empty: as before, or 14d for a new archive.
  # A shorter time applies after a day.
  keep: ""
  # Any of --keep-now, --new-archive and --even-if-alive. Remove them after use.
  overrides: []
  # The time between restore points, if not the default of `archive start`.
  every: ""
  # As for `backup`.
  remote: ""
  existingClaim: ""
  size: 50Gi
  className: ""
  # The volume on which a standby's agent keeps the log file in progress.
  spool:
    # true, false (an emptyDir), or auto: see "Run a standby" in the guide.
    persistent: auto
    existingClaim: ""
    size: 10Gi
    # Empty: storage.className.
    className: ""

rclone:
  # A secret whose key `rclone.conf` defines the remotes.
  existingSecret: ""

# Set when installing, to form the cluster from a backup or an archive.
restore:
  # The volume that has the backup, and the backup's directory in it.
  claim: ""
  directory: ""
  # REMOTE:PATH, instead of those two.
  remote: ""
  # For an archive: the options --at (required) and --timeline of `restore`.
  at: ""
  timeline: ""
  # Options that a refused `restore` names, such as [--no-consistent].
  overrides: []
  # Instead of all those: create a standby, which follows `archive`.
  standby: false

# For the backup, restore and scale-down jobs, and the archive agent.
jobResources:
  requests: {cpu: 100m, memory: 256Mi}

# Set the three numbers to null where the platform assigns them.
podSecurityContext:
  runAsUser: 7410
  runAsGroup: 7410
  fsGroup: 7410
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

# Listen on IPv6 as well as IPv4, whichever the pods have. false: only on IPv4.
ipv6: true
clusterDomain: cluster.local
fullnameOverride: ""

# These apply to the pods of nodes and of jobs.
podLabels: {}
podAnnotations: {}
nodeSelector: {}
nodeAffinity: {}
tolerations: []
priorityClassName: ""
