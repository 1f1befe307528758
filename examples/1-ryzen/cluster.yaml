# yaml-language-server: $schema=../../schema/cluster.schema.json
#
# One Ryzen AI Max machine that is control plane and worker at once: graphics memory for models, volumes for local storage and for
# the snapshots of Kata, Tailscale as an extension service.
#
# After one machine of a larger home lab, kept with a folder of patches, one for each concern. Its address, volumes, labels and
# settings are theirs; what was wrong is mended, with the reason beside it. MAC address and serial number are made up.
ichor: 1
name: ryzen
# Was https://nuc.<tailnet>.ts.net:6443, a balancer on a NUC by a name that only the tailnet knows. When a power cut met a deleted
# Tailscale key, nothing found the API for an hour. With one control plane the API is where the machine is.
endpoint: https://192.168.1.194:6443
talos: v1.13.5
kubernetes: v1.35.0
secrets: secrets.sops.yaml

network:
  subnet: 192.168.1.0/24
  gateway: 192.168.1.1
  # 100.100.100.100 (MagicDNS) stood first: before the tailnet is up it answers nothing, and Tailscale must resolve names to come up.
  nameservers: [1.1.1.1, 8.8.8.8, 100.100.100.100]

scheduling: true
certSANs: [nuc, nuc.tailnet.example, 192.168.1.130] # the balancer, for those who come that way

nodes:
  talos-192-168-1-194: # storage pins workloads to this name, so it stays
    role: controlplane
    platform: metal
    hardware: [amd-strix-halo] # graphics driver, microcode, amd_iommu=off and 128 GiB for the GPU
    address: 192.168.1.194
    mac: "9c:bf:0d:31:94:01"
    install: { disk: { type: nvme, serial: NV2TB0194 } }
    labels: { kubevirt.io/schedulable: "true" }
    volumes:
      # They wanted 1405 GB and 500 GB and 100 GiB of a "2 TB" disk: 14 GB more than it has. Now the first one takes what is left.
      EPHEMERAL: { minSize: 200GB, maxSize: 200GB, disk: nvme }
      local-path-provisioner: { minSize: 100GB, grow: true, disk: nvme }
      blockfile-scratch: { size: 500GB, disk: nvme }

features:
  # The key was pasted into a patch by a script, from a heredoc that did not expand it. Here it is a reference, resolved at apply.
  tailscale:
    authKey: { sops: keys.sops.yaml#tailscale }
    hostname: ryzen
    routes: [10.96.0.0/12, 10.244.0.0/16]
    acceptDNS: false # /etc/resolv.conf is Talos' own
  # Its nodePathMap pointed at /var/mnt/local-path-provisioner in Git; `ichor export feature local-path` writes it out.
  local-path: {}
  # /etc/cri/containerd.toml was overwritten as a whole, and 20-customization.part written twice: the one freezes containerd's
  # configuration over upgrades, the other keeps the node from coming up. Neither is carried over: the feature brings the extension, and holds
  # containerd's part back until Firecracker and the scratch file are on the node. `ichor status` says which is missing.
  # Firecracker comes with an installer of your own (`image.installer`); theirs replaces Kata's stock configuration.
  kata-firecracker: { after: blockfile-scratch, config: /usr/local/share/kata-containers/configuration.toml }

patches:
  - machine:
      kubelet:
        disableManifestsDirectory: false
        extraConfig: { maxPods: 500 }
  # 500 pods do not fit into the /24 that a node gets by default.
  - cluster:
      controllerManager: { extraArgs: { node-cidr-mask-size-ipv4: "22" } }
  - cluster:
      apiServer:
        extraArgs:
          oidc-issuer-url: https://auth.example.com/realms/master
          oidc-client-id: kubernetes
          oidc-username-claim: preferred_username
          oidc-username-prefix: "oidc:"
          oidc-groups-claim: groups
          oidc-groups-prefix: "oidc:"
