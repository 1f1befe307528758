apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: coredns, namespace: kube-system }
spec:
  chartRef: { kind: OCIRepository, name: coredns }
  interval: 1h
  values:
    k8sAppLabelOverride: kube-dns
    serviceAccount: { create: true }
    # The kubelets give pods the tenth address of the Service range as their name server.
    service: { name: kube-dns, clusterIP: 10.96.0.10 }
