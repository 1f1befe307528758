# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# Six VMs on three Proxmox hosts, and two bare-metal workers: one with AMD, one with Intel inside. One base for all; what differs
# between a VM and a metal machine stands in its class.
#
# After a cluster that was kept with Terraform, a schematic for each kind of machine, and a stack of patches for each node. Addresses,
# sizes, taints and settings are theirs; what was wrong is mended, with the reason beside it. MAC addresses end in other bytes,
# serial numbers are made up.
ichor: 1
name: tiles
endpoint: https://10.0.128.10:6443
talos: v1.13.0
kubernetes: v1.36.0 # not said in their files; the minor that Talos 1.13 brings
secrets: secrets.sops.yaml # one bundle for VMs and metal alike

network:
  subnet: 10.0.0.0/16
  gateway: 10.0.0.1
  vip: 10.0.128.10 # was a Layer2VIPConfig on `eth0`; here it goes to the link of each control plane, whatever it is called
  # Were 10.0.144.0/20 and 10.0.136.0/21: inside the LAN, so that a pod's address could be a neighbour's.
  pods: 10.1.144.0/20
  services: 10.1.136.0/21
  cni: cilium # GitOps takes it over: it is a Helm release like any other
  kubeProxy: false

# Hands-free recovery: a stick or an ISO does not stop a machine that is installed. `check` says what that costs when it boots first.
image: { kernelArgs: [-talos.halt_if_installed] }

classes:
  vm:
    platform: nocloud
    hardware: [qemu]
    install: { disk: virtio } # the Terraform provider wrote /dev/sda for every machine, metal ones included
    image: { kernelArgs+: [vga=792] } # 1024x768, for the console in the dashboard
    proxmox: { bridge: vmbr0 }
  vm-control-plane: { extends: vm, role: controlplane, proxmox: { cores: 1 } }
  vm-worker: { extends: vm, role: worker, proxmox: { cores: 3 } }

  metal: # one big worker a machine, no carving into VMs
    role: worker
    platform: metal
    # Stick first, PXE when it fails, images on the NAS: their hybrid. The stick stays at one Talos while the installers move on.
    boot: { primary: usb, backup: pxe, server: "http://10.0.0.5:8080" }
    # No `net.ifnames=0` any more: links are found by MAC.

nodes:
  tiles-cp-1:
    class: vm-control-plane
    address: { reserved: 10.0.128.11 } # fixed leases of the router
    mac: "bc:24:11:5a:10:11"
    proxmox: { node: nuc-g2p-1, vmid: 7211, memory: 5120MiB }
  tiles-cp-2:
    class: vm-control-plane
    address: { reserved: 10.0.128.12 }
    mac: "bc:24:11:5a:10:12"
    proxmox: { node: nuc-g2p-2, vmid: 7212, memory: 3000MiB }
  tiles-cp-3:
    class: vm-control-plane
    address: { reserved: 10.0.128.13 }
    mac: "bc:24:11:5a:10:13"
    proxmox: { node: nuc-g3p-1, vmid: 7213, memory: 3000MiB }

  tiles-wk-1:
    class: vm-worker
    address: { reserved: 10.0.128.21 }
    mac: "bc:24:11:5a:10:21"
    proxmox: { node: nuc-g2p-1, vmid: 7221, memory: 4096MiB }
  tiles-wk-2:
    class: vm-worker
    address: { reserved: 10.0.128.22 }
    mac: "bc:24:11:5a:10:22"
    proxmox: { node: nuc-g2p-2, vmid: 7222, memory: 6000MiB }
  tiles-wk-3:
    class: vm-worker
    address: { reserved: 10.0.128.23 }
    mac: "bc:24:11:5a:10:23"
    proxmox: { node: nuc-g3p-1, vmid: 7223, memory: 10000MiB }

  lancer: # GMKtec EVO-X2: Ryzen AI Max+ 395, 128 GB, one NVMe of 2 TB that came with Windows
    class: metal
    # The list named `amdgpu-firmware` as well, which is part of `amdgpu` since Talos 1.9. The profile also brings the kernel
    # arguments that give the GPU its memory; they were to follow.
    hardware: [amd-strix-halo]
    address: { reserved: 10.0.128.51 }
    mac: "84:47:09:3c:51:0a"
    # Without a disk of its own this machine took its configuration and stayed in maintenance, Windows untouched, and nothing said
    # so. `wipe` is meant: it overwrites that Windows.
    install: { disk: { type: nvme, serial: LX2TB0051 }, wipe: true }
    # Was a kubelet argument `register-with-taints`.
    taints: { dedicated: "heavy:PreferNoSchedule" }

  acebase: # a small Intel machine with a GNSS receiver, elsewhere on the LAN
    class: metal
    hardware: [intel, intel-gpu]
    address: { reserved: 10.0.99.14 }
    mac: "00:e0:4c:7d:21:0b"
    install: { disk: { serial: ACE256G0014 } }
    taints: { dedicated: "gnss:NoSchedule" }

patches:
  - machine:
      sysctls: { user.max_user_namespaces: "8192" }
      features:
        # Off, because Cilium masquerades in BPF: with both, pods ask a resolver whose answers never reach them.
        hostDNS: { enabled: true, resolveMemberNames: true, forwardKubeDNSToHost: false }
        imageCache: { localEnabled: true }
  # Metrics of containerd, and of the control plane, for the collector.
  - machine:
      files:
        - path: /etc/cri/conf.d/20-customization.part
          permissions: 0o644
          op: create
          content: |
            [metrics]
              address = "0.0.0.0:11234"
  - cluster:
      apiServer: { extraArgs: { bind-address: 0.0.0.0 } }
      controllerManager: { extraArgs: { bind-address: 0.0.0.0 } }
      scheduler: { extraArgs: { bind-address: 0.0.0.0 } }
  # Evict before the kernel kills. All four keys: the map replaces the kubelet's defaults as a whole.
  - machine:
      kubelet:
        extraConfig:
          evictionHard:
            memory.available: 512Mi
            nodefs.available: 10%
            nodefs.inodesFree: 5%
            imagefs.available: 15%
