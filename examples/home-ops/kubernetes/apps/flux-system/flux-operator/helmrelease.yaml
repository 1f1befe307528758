apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: flux-operator, namespace: flux-system }
spec:
  chartRef: { kind: OCIRepository, name: flux-operator }
  interval: 1h
