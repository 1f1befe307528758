apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: { name: prometheus-operator-crds, namespace: kube-system }
spec:
  url: oci://ghcr.io/prometheus-community/charts/prometheus-operator-crds
  ref:
    tag: 29.0.0
  layerSelector: { mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip, operation: copy }
  interval: 1h
