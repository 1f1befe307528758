# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# Three control planes, two workers for Longhorn and two more with NVIDIA cards: VMs on Proxmox with static addresses and no DHCP.
#
# After a cluster that was kept with talhelper (talconfig.yaml and an environment file made by a script). Addresses, ranges, labels
# and settings are theirs; what was wrong is mended, with the reason beside it. MAC addresses end in other bytes.
ichor: 1
name: proxmox-talos-prod-cluster
endpoint: https://192.168.10.100:6443 # the first control plane: when it is away, so is the API. 192.168.10.199 would do as `vip`.
# Six patches pinned `installer…:v1.11.0` while a bot raised this line: upgrades installed 1.11.0. The installer follows from here.
talos: v1.11.5
kubernetes: v1.34.1
secrets: talsecret.sops.yaml # talhelper's own file does; it was once written in the clear before it was encrypted

network:
  subnet: 192.168.10.0/24
  gateway: 192.168.10.1
  nameservers: [1.1.1.1, 1.0.0.1]
  timeservers: [time.cloudflare.com]
  pods: 10.14.0.0/16
  services: 10.15.0.0/16
  cni: cilium
  kubeProxy: false

certSANs: [192.168.10.199]

classes:
  vm:
    platform: metal
    hardware: [qemu]
    # Was /dev/sda. The workers have a second disk, and which of the two is sda is not said anywhere: this is the small one.
    install: { disk: { type: virtio, size: "<= 100GB" } }
    proxmox: { bridge: vmbr0, storage: local }

  control-plane:
    extends: vm
    role: controlplane
    proxmox: { cores: 6, memory: 16000MiB, disk: 48GiB }
    patches:
      - machine:
          files:
            - path: /etc/cri/conf.d/20-customization.part
              permissions: 0o644
              op: create
              content: |
                [plugins]
                  [plugins."io.containerd.cri.v1.runtime"]
                    [plugins."io.containerd.cri.v1.runtime".containerd]
                      default_runtime_name = "runc"
      - cluster:
          controllerManager: { extraArgs: { bind-address: 0.0.0.0 } }
          scheduler: { extraArgs: { bind-address: 0.0.0.0 } }

  worker:
    extends: vm
    role: worker
    # iSCSI and util-linux, hugepages and the modules of the V2 engine. The extensions were once asked for by a file under
    # /var/lib/extensions, which does nothing.
    hardware+: [longhorn-v2]
    labels: { node-type: worker }
    proxmox: { cores: 8, memory: 18000MiB, disk: 64GiB, disks: [{ size: 712GiB, storage: zfs1 }] }
    volumes:
      # Was `machine.disks` with /dev/sdb, deprecated. Mounted at /var/mnt/longhorn.
      longhorn: { minSize: 100GB, grow: true, disk: { match: "!system_disk" } }
    patches:
      - machine:
          kubelet:
            extraMounts:
              - { destination: /var/lib/longhorn, type: bind, source: /var/lib/longhorn, options: [bind, rshared, rw] }

  gpu-worker:
    extends: worker
    hardware+: [nvidia-lts] # driver, container toolkit and the four kernel modules
    labels: { node-type: gpu-worker }
    patches:
      - machine:
          sysctls: { net.core.bpf_jit_harden: "1" } # was given to all nodes; only the NVIDIA modules need it
          files:
            - path: /etc/cri/conf.d/20-customization.part
              permissions: 0o644
              op: create
              content: |
                [plugins]
                  [plugins."io.containerd.cri.v1.runtime"]
                    [plugins."io.containerd.cri.v1.runtime".containerd]
                      default_runtime_name = "nvidia"

nodes:
  talos-prod-control-01: { class: control-plane, address: 192.168.10.100, mac: "ac:24:21:0d:71:01" }
  talos-prod-control-02: { class: control-plane, address: 192.168.10.101, mac: "bc:24:11:0d:71:02" }
  talos-prod-control-03: { class: control-plane, address: 192.168.10.102, mac: "00:a0:98:0d:71:03" }
  talos-prod-worker-01: { class: worker, address: 192.168.10.111, mac: "ac:24:21:0d:71:11" }
  talos-prod-worker-02: { class: worker, address: 192.168.10.112, mac: "ac:24:21:0d:71:12" }
  talos-prod-gpu-worker-03: { class: gpu-worker, address: 192.168.10.113, mac: "ac:24:21:0d:71:13" }
  talos-prod-gpu-small-worker-04: { class: gpu-worker, address: 192.168.10.114, mac: "bc:24:11:0d:71:14" }
