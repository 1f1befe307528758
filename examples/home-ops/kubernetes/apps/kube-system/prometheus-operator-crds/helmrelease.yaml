apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: prometheus-operator-crds, namespace: kube-system }
spec:
  chartRef: { kind: OCIRepository, name: prometheus-operator-crds }
  interval: 1h
