# See docs/kubernetes.md for the installation steps. In this file, NAME is the name of the release.

# Required. The TOML that configures the receivers and sinks. Pass it with
# --set-file config=forebay.toml.
#
# The chart always sets the following keys, and rejects a file that contains them:
#   node.id, dataDir, http, tls, clusterTLS, token; cluster.listen, peers, tls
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
  pullSecrets: []          # the names of image pull Secrets

secrets:
  tls: ""                  # the Secret with the nodes' certificates; defaults to NAME-tls
  token: ""                # the Secret with the key "token"; defaults to NAME-token
  existing: []             # additional Secrets to mount; reference them as ${file:/etc/forebay-secrets/SECRET/KEY}
  values: {}               # secret values by key; reference them as ${file:/etc/forebay-secrets/values/KEY}
                           # a mapping's schemaFile can also point to one of these paths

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
nodeSelector: {}
tolerations: []

# Use only with `helm template`. Renders a Job that runs forebay with these arguments on the disk of
# the stopped node NAME-<node>.
offline:
  args: []
  node: 0
