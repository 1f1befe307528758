apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: { name: coredns, namespace: kube-system }
spec:
  url: oci://ghcr.io/coredns/charts/coredns
  ref:
    tag: 1.47.0
  layerSelector: { mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip, operation: copy }
  interval: 1h
