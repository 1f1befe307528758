# The machines of .github/workflows/qemu.yml. talosctl numbers them from 10.5.0.2, control planes first, and serves DHCP and DNS.
ichor: 1
name: qemu
endpoint: https://10.5.0.2:6443
talos: v1.13.9
kubernetes: v1.35.4
scheduling: true
install: { disk: /dev/vda }
network: { subnet: 10.5.0.0/24 }
nodes:
  cp-1: { role: controlplane, address: { unmanaged: 10.5.0.2 } }
  cp-2: { role: controlplane, address: { unmanaged: 10.5.0.3 } }
  cp-3: { role: controlplane, address: { unmanaged: 10.5.0.4 } }
  w-1: { role: worker, address: { unmanaged: 10.5.0.5 } }
