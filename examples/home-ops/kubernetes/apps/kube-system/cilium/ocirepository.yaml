apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: { name: cilium, namespace: kube-system }
spec:
  url: oci://quay.io/cilium/charts/cilium
  ref:
    tag: 1.20.5
  layerSelector: { mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip, operation: copy }
  interval: 1h
