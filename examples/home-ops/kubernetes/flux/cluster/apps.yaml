apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: apps, namespace: flux-system }
spec:
  sourceRef: { kind: GitRepository, name: flux-system }
  path: ./kubernetes/apps/default
  interval: 10m
  retryInterval: 30s
  prune: true
  decryption: { provider: sops, secretRef: { name: sops-age } }
