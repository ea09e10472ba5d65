# A three-node cluster. Set the image, the brokers, the topics and the sink before you apply this file.
# See docs/kubernetes.md for the steps, including how to create the Secrets.
apiVersion: v1
kind: ConfigMap
metadata:
  name: forebay
  labels:
    app.kubernetes.io/name: forebay
data:
  forebay.toml: |
    [node]
    id         = "${env:POD_NAME}"
    gateway    = "forebay"
    dataDir    = "/var/lib/forebay/data"
    http       = ":8420"
    clusterTLS = true
    token      = "${file:/etc/forebay-token/token}"
    memory     = "512MiB"               # half of the container's memory limit
    logFormat  = "json"

    [cluster]
    listen = ":8421"
    # lanes = 6                         # set before the first start if you may grow to five nodes
    # electionTimeout = "2s"            # set if a CPU limit throttles the container

    [cluster.peers]
    forebay-0 = "forebay-0.forebay:8421"
    forebay-1 = "forebay-1.forebay:8421"
    forebay-2 = "forebay-2.forebay:8421"

    [cluster.tls]
    cert = "/etc/forebay-tls/${env:POD_NAME}.crt"
    key  = "/etc/forebay-tls/${env:POD_NAME}.key"
    ca   = "/etc/forebay-tls/ca.crt"

    [wal]
    maxBytes = "40GiB"                  # must be smaller than the volume

    [receiver.kafka]
    brokers = ["kafka:9092"]
    topics  = ["user-behavior-topic"]
    group   = "forebay-kubernetes"      # must be unique to this gateway

    # To accept records over HTTP, create the Secret forebay-posts and uncomment this table.
    # [receivers.web.http]
    # listen   = ":8443"
    # topics   = ["events"]
    # bodies   = "declared"
    # tokens   = ["${file:/etc/forebay-posts/posts-token}"]
    # tls.cert = "/etc/forebay-posts/forebay-posts.crt"
    # tls.key  = "/etc/forebay-posts/forebay-posts.key"

    [sinks.files.file]
    dir       = "/mnt/forebay-out/files"
    encoding  = "utf8"                  # or json; use base64 for binary records
    shared    = true
    hideState = true
---
apiVersion: v1
kind: Service
metadata:
  name: forebay
  labels:
    app.kubernetes.io/name: forebay
spec:
  clusterIP: None
  # A node becomes ready only after it reaches its peers, so their names must resolve before then.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: forebay
  ports:
    - name: https
      port: 8420
      targetPort: https
    - name: peers
      port: 8421
      targetPort: peers
---
# HTTP clients send records to this Service. Unlike the one above, it routes only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: forebay-posts
  labels:
    app.kubernetes.io/name: forebay
spec:
  selector:
    app.kubernetes.io/name: forebay
  ports:
    - name: posts
      port: 443
      targetPort: posts
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: forebay
  labels:
    app.kubernetes.io/name: forebay
spec:
  maxUnavailable: 1
  # Without this policy, pods that never become ready would block draining their machines.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: forebay
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: forebay
  labels:
    app.kubernetes.io/name: forebay
spec:
  serviceName: forebay
  # Scaling alone does not change the cluster's membership. Use `forebay operator` as well.
  replicas: 3
  # The cluster forms only when all three nodes are running, so the pods must start in parallel.
  podManagementPolicy: Parallel
  # A rollout ignores the PodDisruptionBudget, so check the peers first. See docs/kubernetes.md.
  updateStrategy:
    type: RollingUpdate
    # Without this, Kubernetes may recreate a stopped pod from the old template, and then stop it again.
    rollingUpdate: {partition: 0}
  # For up to 30 s, DNS may still give another node the old address of a pod that is already ready.
  minReadySeconds: 35
  selector:
    matchLabels:
      app.kubernetes.io/name: forebay
  template:
    metadata:
      labels:
        app.kubernetes.io/name: forebay
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The grace period must be longer than node.stopTimeout.
      terminationGracePeriodSeconds: 55
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # Run each node on its own machine, so that one failure cannot take down two nodes.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: forebay
      # ScheduleAnyway also allows machines that have no zone label.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: forebay
      containers:
        - name: forebay
          image: forebay:0.7.0
          args: [run, --config, /etc/forebay/forebay.toml]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The remaining variables are for commands that you run with `kubectl exec`.
            - name: FOREBAY_ADDR
              value: https://127.0.0.1:8420
            - name: FOREBAY_CA
              value: /etc/forebay-tls/ca.crt
            - name: FOREBAY_TOKEN
              valueFrom:
                secretKeyRef:
                  name: forebay-token
                  key: token
          ports:
            - name: https
              containerPort: 8420
            - name: peers
              containerPort: 8421
            - name: posts
              containerPort: 8443
          # The port responds even while a node is replaying its log or waiting for other nodes.
          startupProbe:
            httpGet: {path: /-/healthy, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /-/healthy, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /-/ready, port: https, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/forebay}
            - {name: out, mountPath: /mnt/forebay-out}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/forebay, readOnly: true}
            - {name: tls, mountPath: /etc/forebay-tls, readOnly: true}
            - {name: token, mountPath: /etc/forebay-token, readOnly: true}
            - {name: posts, mountPath: /etc/forebay-posts, readOnly: true}
      volumes:
        # claims/forebay-out.yaml creates this claim. If you have no file sink, remove this volume
        # and its mount.
        - name: out
          persistentVolumeClaim:
            claimName: forebay-out
        - name: tmp
          emptyDir: {}
        - name: config
          configMap:
            name: forebay
        - name: tls
          secret:
            secretName: forebay-tls
            defaultMode: 0440
        - name: token
          secret:
            secretName: forebay-token
            defaultMode: 0440
        - name: posts
          secret:
            secretName: forebay-posts
            optional: true
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
