# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# Three control planes and two workers, VMs on one Proxmox host, with static addresses and a VIP; Tailscale by way of a Headscale
# server, images through mirrors that fall back. Ichor makes the VMs (docs/guide/proxmox.md).
#
# After a cluster that was kept with Terraform in layers. It ran Talos 1.9.1, which is older than what Ichor manages: it is lifted
# to 1.13 here, Kubernetes kept. Addresses, sizes and settings are theirs; what was wrong is mended, with the reason beside it.
# No node names a MAC address: a VM that Ichor makes gets one of its own, the same however often it is made.
ichor: 1
name: talos-cluster
endpoint: https://10.2.3.1:6443
talos: v1.13.9 # was v1.9.1
kubernetes: v1.32.1
secrets: secrets.sops.yaml

network:
  subnet: 10.2.0.0/16
  gateway: 10.2.0.1
  nameservers: [1.1.1.1, 8.8.8.8]
  # Fails over, does not balance. Was an interface entry for `eth0` with nothing else in it, which ends DHCP there without giving an
  # address; it worked only because the address came by META.
  vip: 10.2.3.1
  discovery: false
  cni: cilium # its k8sServiceHost was the VIP, which has no owner before etcd runs: now localhost:7445, which needs neither
  kubeProxy: false

classes:
  vm:
    platform: nocloud
    hardware: [qemu]
    install: { disk: virtio }
    # One image a node carried its address as META key 10; workers kept their DHCP lease beside it, and every pod made Talos weigh
    # the two again until containerd died. `address` switches DHCP off.
    proxmox:
      url: https://atlas.example:8006
      token: { sops: keys.sops.yaml#proxmox } # was read from a file of Terraform's variables
      node: atlas
      bridge: vmbr4
      vlan: 4
      machine: q35
      bios: ovmf
      scsihw: virtio-scsi-single
      storage: local-zfs
      disk: 40GB
      cpu: host
      cores: 4
      # There was a balloon below it, which lets the host take memory back that Kubernetes has given to pods.
      memory: 12288MiB
    labels:
      topology.kubernetes.io/region: cluster
      topology.kubernetes.io/zone: atlas
  control-plane: { extends: vm, role: controlplane }
  worker: { extends: vm, role: worker }

nodes:
  controlplane0:
    class: control-plane
    address: 10.2.1.1
    proxmox: { vmid: 1500 }
    # The storage driver finds its VM by this; it must be there when the kubelet registers.
    patches: [{ machine: { kubelet: { extraArgs: { provider-id: "proxmox://cluster/1500" } } } }]
  controlplane1:
    class: control-plane
    address: 10.2.1.2
    proxmox: { vmid: 1501 }
    patches: [{ machine: { kubelet: { extraArgs: { provider-id: "proxmox://cluster/1501" } } } }]
  controlplane2:
    class: control-plane
    address: 10.2.1.3
    proxmox: { vmid: 1502 }
    patches: [{ machine: { kubelet: { extraArgs: { provider-id: "proxmox://cluster/1502" } } } }]
  worker0:
    class: worker
    address: 10.2.2.1
    proxmox: { vmid: 2000 }
    patches: [{ machine: { kubelet: { extraArgs: { provider-id: "proxmox://cluster/2000" } } } }]
  worker1:
    class: worker
    address: 10.2.2.2
    proxmox: { vmid: 2001 }
    patches: [{ machine: { kubelet: { extraArgs: { provider-id: "proxmox://cluster/2001" } } } }]

certSANs: [10.2.3.1, 127.0.0.1]

features:
  # Keys of one hour were minted on every plan and baked into the configs. A reference is resolved when it is needed.
  tailscale:
    authKey: { sops: keys.sops.yaml#headscale }
    loginServer: https://headscale.example:8080
    routes: [10.2.3.0/27] # the VIP's; offered by control planes, whose tag the server trusts
    tags: [tag:cluster-router]

patches:
  - machine:
      kubelet:
        extraArgs: { allowed-unsafe-sysctls: net.ipv4.tcp_mtu_probing }
        nodeIP: { validSubnets: [10.2.0.0/16] }
      registries:
        mirrors: # they live in the cluster itself: the second entry is for the days when it is down
          docker.io: { endpoints: [https://registry.example/docker-hub-proxy, https://registry-1.docker.io] }
          ghcr.io: { endpoints: [https://registry.example/ghcr-proxy, https://ghcr.io] }
          quay.io: { endpoints: [https://registry.example/quay-proxy, https://quay.io] }
          registry.k8s.io: { endpoints: [https://registry.example/registry-k8s-io-proxy, https://registry.k8s.io] }
  - cluster: { apiServer: { extraArgs: { bind-address: 0.0.0.0 } } }
