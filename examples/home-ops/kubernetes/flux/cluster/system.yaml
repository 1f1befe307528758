# Without pruning, a deleted file cannot take the pod network or Flux with it.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: kube-system, namespace: flux-system }
spec:
  sourceRef: { kind: GitRepository, name: flux-system }
  path: ./kubernetes/apps/kube-system
  interval: 10m
  retryInterval: 30s
  prune: false
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: flux, namespace: flux-system }
spec:
  sourceRef: { kind: GitRepository, name: flux-system }
  path: ./kubernetes/apps/flux-system
  interval: 10m
  retryInterval: 30s
  prune: false
