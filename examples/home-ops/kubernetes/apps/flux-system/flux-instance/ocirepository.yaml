apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: { name: flux-instance, namespace: flux-system }
spec:
  url: oci://ghcr.io/controlplaneio-fluxcd/charts/flux-instance
  ref:
    tag: 0.58.1
  layerSelector: { mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip, operation: copy }
  interval: 1h
