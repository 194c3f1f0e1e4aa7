# The image that you have built and pushed. Both the repository and the tag are required.
image:
  repository: ''
  tag: ''
  pullPolicy: IfNotPresent
  pullSecrets: []

# The name of a Secret with the key cluster.secret. It is required. The chart does not generate
# the secret, because a new one at a later upgrade would lock the restarted nodes out.
clusterSecret: ''

# The number of pods. Three tolerate the loss of one.
replicas: 3
# The number of nodes that each node expects. By default it equals `replicas`. Set it only for the
# first step of growing a cluster of one node.
size: null

# Makes each three pods a cluster of one fleet: pods 0 to 2 are c1, pods 3 to 5 are c2, and so on.
fleet:
  enabled: false
  # Lowering `replicas` is refused unless the clusters that it removes are listed here. List a
  # cluster only after `quorumlite fleet drain` has finished.
  drained: []

storage:
  # Kubernetes does not allow these two to change after the installation.
  size: 10Gi
  className: ''

# The memory for all databases of a node, in MiB. Databases may be larger than this.
memoryMib: 512
# The process needs more than memoryMib. A CPU limit is not set, because it can delay heartbeats.
resources:
  requests: { cpu: 500m, memory: 1536Mi }

# Runs your service with an embedded node, in place of `quorumlite start`. The service gets the
# options of open() as JSON in $OPEN_OPTIONS, and its own address in $HOST and $PORT.
embedded:
  enabled: false
  # Replaces the command of the image, if it is not empty.
  command: []
  port: 3000
  # A path of the service that answers 200 only while ql.health().ready is true.
  readinessPath: /ready
  # Further options of open(). They override those of the chart.
  options: {}

# Further flags of `quorumlite start`, for plain nodes.
extraArgs: []

archive:
  # s3://BUCKET/PATH, or a directory that all pods share. An empty URL turns the archive off.
  url: ''
  # What empty nodes do if the archive has an earlier cluster: refuse, restore or start-anew.
  ifExists: refuse
  # The name of a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Leave it empty if the
  # service account provides the credentials.
  credentialsSecret: ''
  # The name of a Secret with the key archive.keys, which encrypts the archive.
  keysSecret: ''

# The HTTP gateway for clients of libSQL and rqlite, and for the console.
gateway:
  enabled: false
  port: 8080
  # The name of a Secret of the type kubernetes.io/tls.
  tlsSecret: ''
  # Serves plain HTTP in place of TLS. Use it only behind a proxy or a mesh that encrypts.
  insecure: false

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # The labels by which your Prometheus selects its ServiceMonitors.
  labels: {}

# `required` never puts two pods on one machine. `preferred` allows it, for trying the chart out.
antiAffinity: required
# Lets a drain of machines evict only one pod of a cluster at a time.
disruptionBudget: true

# A node reads its volume and its secrets through fsGroup. On OpenShift, which assigns the ids
# itself, set the three numbers to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

# The interfaces on which a pod listens. Use '::' in a cluster that has only IPv6.
listenHost: 0.0.0.0
serviceAccountName: ''
priorityClassName: ''
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
