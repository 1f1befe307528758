apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: flux-instance, namespace: flux-system }
spec:
  chartRef: { kind: OCIRepository, name: flux-instance }
  interval: 1h
  dependsOn: [{ name: flux-operator }]
  values:
    instance:
      sync:
        kind: GitRepository
        url: https://git.example/home/ops
        ref: refs/heads/main
        path: kubernetes/flux/cluster
        pullSecret: git-login
