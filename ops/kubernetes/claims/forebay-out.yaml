# The directory of the file sink, which all nodes must see. Deleting this claim deletes the delivered
# files. It lies apart, so that `kubectl delete -f` of forebay.yaml or of its folder leaves it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: forebay-out
  labels:
    app.kubernetes.io/name: forebay
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 100Gi
