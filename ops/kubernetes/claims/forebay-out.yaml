# The volume for the file sink's directory, which all nodes must share. Deleting this claim deletes
# the delivered files. The claim is defined in a separate directory, so that running
# `kubectl delete -f` on forebay.yaml or on its directory does not delete it.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: forebay-out
  labels:
    app.kubernetes.io/name: forebay
  annotations:
    # Argo CD and Flux then keep the claim, even if this file is removed from their sources.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 100Gi
