# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# Three control planes that boot from the network, behind a layer-2 VIP. No workers: they carry the workloads themselves.
#
# After the cluster of a home lab that was run with matchbox, dnsmasq and `talosctl gen config`. Its topology, addresses and
# settings are kept; what was wrong in it is mended, with the reason beside it. MAC addresses and serial numbers are made up in part.
# It stands on the versions that it ran.
ichor: 1
name: the-cluster
endpoint: https://10.0.4.100:6443 # was written without a port: clients would have used 443
talos: v1.11.5
kubernetes: v1.34.1
secrets: secrets.sops.yaml # makes every render use the same CA: a second `gen config` without it would have cut the nodes off

network:
  subnet: 10.0.0.0/17 # was /9, which holds the service range 10.96.0.0/12: services would have been looked for on the LAN
  gateway: 10.0.0.1
  nameservers: [1.1.1.1, 8.8.8.8]
  timeservers: [time.cloudflare.com]
  vip: 10.0.4.100 # one control plane owns it at a time; it fails over, it does not balance
  pods: 10.244.0.0/16
  services: 10.96.0.0/12
  cni: cilium # it reaches the API at localhost:7445 (KubePrism), never through the VIP
  kubeProxy: false

scheduling: true
certSANs: [10.0.4.100]

classes:
  tiny: # three equal mini PCs
    role: controlplane
    platform: metal
    boot: { primary: pxe, backup: usb, server: "http://10.0.112.2:8080" } # the USB stick carries iPXE for the days when nobody may touch DHCP
    # Graphics and microcode of AMD: without them these machines freeze. The netboot assets had them, the installer did not, so that
    # they were gone after the install. Both follow from here.
    hardware: [amd-apu]
    image:
      # Once given to iPXE only, so that they were gone after the install; in the schematic they hold for both.
      # `talos.platform` and `talos.config` are no longer written by hand: they follow from how the machine boots.
      kernelArgs: [init_on_alloc=1, init_on_free=1, slab_nomerge, pti=on, printk.devkmsg=on, console=tty0, console=ttyS0, reboot=k]
    # The install disk was found by a file system label. The install wipes that label, and the second one then finds no disk.
    install: { wipe: true }

nodes:
  controlplane1:
    class: tiny
    address: 10.0.4.101
    mac: "00:23:24:a1:0c:11" # was pinned to eth0, a name that Talos' predictable names do not give
    install: { disk: { serial: S4X1NF0M300101 } }
  controlplane2:
    class: tiny
    address: 10.0.4.102
    mac: "00:23:24:a1:0c:12"
    install: { disk: { serial: S4X1NF0M300102 } }
  controlplane3:
    class: tiny
    address: 10.0.4.103
    mac: "00:23:24:a1:0c:13"
    install: { disk: { serial: S4X1NF0M300103 } }

patches:
  # etcd snapshots from inside the cluster: one namespace, one role, nothing else.
  - machine:
      features:
        kubernetesTalosAPIAccess:
          enabled: true
          allowedRoles: [os:etcd:backup]
          allowedKubernetesNamespaces: [talos-backup]
  # Load balancers may use control planes. Was a kubelet argument `node-labels: "!…"`, which does not remove a label.
  - machine:
      nodeLabels:
        node.kubernetes.io/exclude-from-external-load-balancers: { $patch: delete }
  # Pods of a lost node move after one minute instead of five; not below 45 s, or every hiccup evicts.
  - cluster:
      apiServer:
        extraArgs:
          default-not-ready-toleration-seconds: "60"
          default-unreachable-toleration-seconds: "60"
  # Metrics of the control plane, for Prometheus.
  - cluster:
      controllerManager: { extraArgs: { bind-address: 0.0.0.0 } }
      scheduler: { extraArgs: { bind-address: 0.0.0.0 } }
      etcd: { extraArgs: { listen-metrics-urls: "https://0.0.0.0:2381" } }
  # Resets a machine that hangs without a panic. Two minutes: above the toleration of one minute.
  - apiVersion: v1alpha1
    kind: WatchdogTimerConfig
    device: /dev/watchdog0
    timeout: 2m0s

# The lab's Argo CD manages itself as the release argo-cd. To bootstrap such a repository, name that release, or two would run:
# gitops: { argocd: { release: argo-cd, repo: "https://git.example/home/ops", path: bootstrap } }
