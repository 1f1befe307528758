/** Rules about the nodes of the file: roles, identity, boot and virtual machines. */
import type { RuleEntries } from './rule-entry.ts';

export const NODE_RULES = {
  'boot-backup-same': [
    'warning',
    '`boot.backup` is the same as `boot.primary`.',
    'Choose another medium, or remove it.',
  ],
  'boot-media-older': [
    'warning',
    "The boot media has an older Talos minor, which can reject the node's config.",
    "Write the media again with the node's version.",
  ],
  'boot-media-unused': [
    'warning',
    '`boot.media` is set on a node that boots from neither a USB drive nor an ISO.',
    'Remove it, or set `boot.primary` or `boot.backup`.',
  ],
  'boot-persistent-medium': [
    'error',
    '`boot.persistent` is set on a node that does not boot from the network.',
    'Set `boot.primary` to `pxe` or `http`.',
  ],
  'no-node-for-load-balancers': [
    'warning or notice',
    'Every node has the label `node.kubernetes.io/exclude-from-external-load-balancers`.',
    'Set it to `null` under `labels`.',
  ],
  'no-node-for-workloads': [
    'warning or notice',
    'The cluster has only tainted control planes.',
    'Set `scheduling: true`, or add a worker.',
  ],
  'usb-behind-disk': [
    'notice',
    'Booting from a Talos USB drive does not enter maintenance mode while the disk has a config. If the drive boots first, the machine halts or runs the Talos version on the drive.',
    'Put the disk first in the boot order, and the drive after it.',
  ],
  'boot-through-media': [
    'warning',
    'An installed node would boot from its USB drive or ISO again at every reboot.',
    'Put the disk first in the boot order, or remove the media after the install.',
  ],
  'boot-usb-on-vm': ['warning', 'A VM is set to boot from a USB drive.', 'Use `iso`.'],
  'boot-without-bmc': ['warning', 'A node boots by Redfish, but has no BMC.', 'Set `power.redfish`.'],
  'boot-without-server': [
    'notice',
    'A node boots from the network, but the cluster file sets no boot server.',
    'Set `boot.server`, or pass `--server` to `ichor export netboot`.',
  ],
  'canary-unknown': ['error', '`limits.canary` names a node that is not in the cluster file.', 'Fix the name.'],
  'config-over-http': [
    'warning',
    "A node fetches its machine config over plain HTTP, with the cluster's keys in it.",
    'Use `ichor serve config`, which uses TLS.',
  ],
  'duplicate-mac': ['error', 'Two nodes have the same MAC address.', 'Correct one.'],
  'duplicate-serial': ['error or warning', 'Two nodes have the same serial number.', 'Correct one.'],
  'duplicate-uuid': ['error or warning', 'Two nodes have the same UUID.', 'Correct one.'],
  'duplicate-vmid': [
    'error or warning',
    'Two nodes have the same VM id.',
    'Use another id, unless the VMs are in separate Proxmox clusters.',
  ],
  'even-control-planes': [
    'warning',
    'With an even number of control planes, etcd tolerates no more failures than with one fewer.',
    'Use an odd number.',
  ],
  'guest-agent': [
    'error or warning',
    'The QEMU guest agent is enabled in the VM or in the image, but not in both. Either Proxmox waits for a missing agent, or Talos waits for a missing device.',
    'Add `hardware: [qemu]`, and leave `proxmox.agent` out.',
  ],
  'label-form': [
    'error',
    'A label, annotation or taint has a key or value that Kubernetes rejects.',
    'Use at most 63 letters, digits, `-`, `_` and `.`.',
  ],
  'label-refused': [
    'warning',
    'A worker may not set this label on itself. If it tries, Kubernetes rejects all of its labels.',
    'Use a key in your own domain, or set the label with kubectl.',
  ],
  'missing-role': ['error', 'A node has no role.', 'Set `role` on the node or its class.'],
  'no-control-plane': ['error', 'No node is a control plane.', 'Set `role: controlplane` on one or three nodes.'],
  'no-identity': [
    'error or warning',
    'A node has no MAC address, UUID or serial number, so Ichor cannot tell its machine from another.',
    'Set `mac`, `uuid` or `serial`. `ichor discover` lists them.',
  ],
  'shared-identity': [
    'error or warning',
    "A node is identified only by a value that many machines share, such as a vendor's placeholder UUID.",
    'Add the `mac` of a built-in network card.',
  ],
  'taint-refused': [
    'warning',
    'A patch sets taints on a worker, which Kubernetes does not let a kubelet change.',
    'Move them to `taints`.',
  ],
  'unknown-node': ['error', 'A feature names a node that is not in the cluster file.', 'Fix the name.'],
  'vm-balloon': [
    'error or warning',
    'Ballooning can take memory that Kubernetes has promised to pods, or `balloon` exceeds `memory`.',
    'Remove `proxmox.balloon`.',
  ],
  'vm-cpu': [
    'error or warning',
    'The CPU type is below x86-64-v2, which Talos needs.',
    'Use `x86-64-v2-AES` or `host`.',
  ],
  'vm-incomplete': [
    'error',
    'A key that is needed to create the VM is missing.',
    'Set it, or remove `proxmox.url` if you create the VM yourself.',
  ],
  'vm-memory': [
    'error or warning',
    "The VM has less memory than Talos' documented minimum for its role. This is an error at half the minimum or less.",
    'Raise `proxmox.memory`.',
  ],
  'vm-not-made': [
    'notice',
    '`proxmox` has no `url`, so Ichor does not create the VM.',
    'Set `proxmox.url` if you want Ichor to create the VM.',
  ],
  'vm-on-other-host': [
    'notice',
    "A VM's Proxmox host differs from the one in the cluster file.",
    'Migrate the VM, or correct `proxmox.node`.',
  ],
  'vm-one-host': [
    'warning',
    'One Proxmox host runs so many control planes that etcd loses quorum if the host fails.',
    'Spread them with `proxmox.node`.',
  ],
  'vm-platform': [
    'any',
    "The node's platform has no ISO that a Proxmox VM can boot, or cannot get its address from Proxmox.",
    'Set `platform: nocloud`.',
  ],
  'vm-mtu': [
    'warning',
    'A link has a larger MTU than its network card in Proxmox, so the kernel refuses it.',
    'Set `mtu` only under `proxmox`.',
  ],
  'vm-nic-mac': ['error', 'An additional network card has a multicast or duplicate MAC address.', 'Leave `mac` out.'],
  'vm-scsihw': [
    'warning',
    'The SCSI controller is not VirtIO. It is slow, and `install.disk: virtio` does not match its disk.',
    'Use `virtio-scsi-pci`.',
  ],
  'vm-secureboot': [
    'error or warning',
    'The node uses Secure Boot, but its VM has SeaBIOS.',
    'Set `proxmox.bios: ovmf`.',
  ],
  'wave-nodes': [
    'error or warning',
    'A wave is empty, names an unknown node, or shares a node with another wave.',
    'Put each node into one wave at most.',
  ],
} as const satisfies RuleEntries;
