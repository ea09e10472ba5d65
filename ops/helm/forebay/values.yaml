# docs/kubernetes.md has the steps. NAME stands for the name of the release.

# The TOML of the receivers and sinks: --set-file config=forebay.toml. It is required.
#
# The chart sets these keys, and refuses a file that has them:
#   node.id, dataDir, http, tls, clusterTLS, token; cluster.listen, peers, tls
# It sets these unless the file has them:
#   node.gateway     NAME
#   node.memory      half of resources.limits.memory
#   node.logFormat   json
#   wal.maxBytes     four fifths of storage.log.size
config: ""

# 1, 3 or 5, each on a machine of its own. After the first start, `forebay operator` changes the
# members: add nodes after you raise this, and remove them before you lower it.
replicas: 3

image:
  repository: forebay
  tag: ""                  # by default the chart's appVersion
  pullSecrets: []          # names of Secrets

secrets:
  tls: ""                  # the Secret with the nodes' certificates; by default NAME-tls
  token: ""                # the Secret with the key "token"; by default NAME-token
  existing: []             # further Secrets, as ${file:/etc/forebay-secrets/SECRET/KEY}
  values: {}               # secrets by key, as ${file:/etc/forebay-secrets/values/KEY}
                           # a mapping's schemaFile can name such a path too

# Uninstalling keeps all claims. An empty class is the cluster's default.
storage:
  log:                     # one volume for each node, at /var/lib/forebay
    size: 50Gi
    class: ""
  out:                     # one ReadWriteMany volume, if the TOML names /mnt/forebay-out
    size: 100Gi
    class: ""
    existingClaim: ""      # in place of a new claim NAME-out

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 1Gi

# A changed TOML or secrets.values restarts the pods one by one.
# With false, run `forebay config reload` instead.
restartOnChange: true

# An upgrade that restarts the pods is refused if that would cost the majority.
checkMajority: true

serviceAccountName: ""     # for a cloud's workload identity
nodeSelector: {}
tolerations: []

# For `helm template` alone: the arguments of a Job on the disk of the stopped node NAME-<node>.
offline:
  args: []
  node: 0
