# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# The cluster of `npm run demo`: three control planes behind a VIP, and a worker.
ichor: 1
name: demo
endpoint: https://10.0.4.100:6443
talos: v1.15.0
kubernetes: v1.36.3

network:
  subnet: 10.0.4.0/24
  gateway: 10.0.4.1
  nameservers: [1.1.1.1, 9.9.9.9]
  vip: 10.0.4.100
  cni: cilium
  kubeProxy: false # Cilium replaces it

install: { disk: nvme }

nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:01:01" }
  cp-2: { role: controlplane, address: 10.0.4.102, mac: "00:23:24:00:01:02" }
  cp-3: { role: controlplane, address: 10.0.4.103, mac: "00:23:24:00:01:03" }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:01:11" }
