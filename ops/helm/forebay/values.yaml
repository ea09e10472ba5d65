# See docs/kubernetes.md for the installation steps. The chart requires Helm 3.17 or later.
# In this file, NAME is the name of the release.

# Required. The TOML that configures the receivers and sinks. Pass it with
# --set-file config=forebay.toml.
#
# The chart always sets the following keys, and rejects a file that contains them:
#   node.id, http, tls, clusterTLS, token; cluster.listen, peers, tls
# It replaces node.dataDir, which `forebay init` writes, with a path on the log's volume.
# The chart provides these defaults, which the file can override:
#   node.gateway     NAME
#   node.memory      half of resources.limits.memory
#   node.logFormat   json
#   wal.maxBytes     80% of storage.log.size
config: ""

# The number of nodes: 1, 3 or 5, each on its own machine. After the first start, you must also
# change the cluster's membership with `forebay operator`: add nodes after you increase this value,
# and remove nodes before you decrease it.
replicas: 3

image:
  repository: forebay
  tag: ""                  # defaults to the chart's appVersion
  pullPolicy: ""           # Always, IfNotPresent or Never
  pullSecrets: []          # the names of image pull Secrets

secrets:
  tls: ""                  # the Secret with the nodes' certificates; defaults to NAME-tls
  token: ""                # the Secret with the key "token"; defaults to NAME-token
  existing: []             # additional Secrets to mount; reference them as ${file:/etc/forebay-secrets/SECRET/KEY}
  values: {}               # secret values by key; reference them as ${file:KEY} or ${file:/etc/forebay-secrets/values/KEY}
                           # a mapping's schemaFile can also point to the second form of path

# Environment variables, in the form of a container's env and envFrom. Reference them as ${env:NAME}.
env: []
envFrom: []

# Uninstalling the chart keeps all volume claims. An empty class selects the Kubernetes cluster's
# default storage class.
storage:
  log:                     # one volume per node, mounted at /var/lib/forebay
    size: 50Gi
    class: ""
  out:                     # one ReadWriteMany volume, if the TOML refers to /mnt/forebay-out
    size: 100Gi
    class: ""
    existingClaim: ""      # use this claim instead of creating NAME-out

# Further volumes, in the form of a pod's volumes and a container's volumeMounts. Use them for input,
# such as a keytab or a schema. Sinks can write files only under /mnt/forebay-out.
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 1Gi

# Restart the pods one at a time when the TOML or secrets.values changes.
# If you set this to false, apply changes with `forebay config reload` instead.
restartOnChange: true

# Reject an upgrade if restarting the pods would leave the cluster without a majority.
checkMajority: true

serviceAccountName: ""     # for a cloud provider's workload identity
podLabels: {}
podAnnotations: {}

nodeSelector: {}
tolerations: []
priorityClassName: ""
# By default, each node requires its own machine. A podAntiAffinity replaces that rule, and a
# nodeAffinity or a podAffinity is added to it.
affinity: {}
# Replaces the default, which spreads the nodes over zones where possible.
topologySpreadConstraints: []

# By default, the pods meet the "restricted" pod security level, and run as user and group 65532.
# Each key of these two values replaces the chart's own setting of that key.
podSecurityContext: {}
securityContext: {}        # of the container
# Leave runAsUser, runAsGroup and fsGroup unset, so that OpenShift can assign them.
openShift: false

# A ServiceMonitor for the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}               # the labels by which your Prometheus selects ServiceMonitors
  interval: 15s
  readTokenSecret: ""      # if the TOML sets node.readToken, the Secret that has it under the key "token"

# Use only with `helm template`. Renders a Job that runs forebay with these arguments on the disk of
# the stopped node NAME-<node>.
offline:
  args: []
  node: 0
