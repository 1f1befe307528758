# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# This folder is a whole Git repository for one node. Cilium, CoreDNS and Flux are HelmReleases in it,
# which Ichor installs once. docs/guide/bootstrap.md says what to fill in.
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
# renovate: datasource=github-releases depName=siderolabs/talos
talos: v1.14.7
# renovate: datasource=docker depName=ghcr.io/siderolabs/kubelet
kubernetes: v1.36.3

network:
  subnet: 10.0.4.0/24
  gateway: 10.0.4.1
  nameservers: [1.1.1.1, 9.9.9.9]
  cni: none # the chain brings Cilium
  kubeProxy: false

scheduling: true
install: { disk: nvme }

nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:01:01" }

patches:
  - { apiVersion: v1alpha1, kind: KubeCoreDNSConfig, enabled: false } # the chain brings CoreDNS

gitops:
  flux: { checkout: . } # where Ichor finds the HelmReleases

bootstrap:
  secrets: [bootstrap/git-login.sops.yaml, bootstrap/sops-age.sops.yaml]
  crds: [prometheus-operator-crds] # for Cilium's ServiceMonitor
  releases: [cilium, coredns, flux-operator, flux-instance]
