/** Rules about the state of the machines, the running cluster and this computer. They apply regardless of the planned operation. */
import type { RuleEntries } from './rule-entry.ts';

export const MACHINE_RULES = {
  'address-of-a-member': [
    'error',
    'A node would get the address of a running etcd member.',
    'Choose another address, or run `ichor remove` on that member.',
  ],
  'overlay-changes': [
    'warning',
    'The upgrade removes or replaces the overlay of a board.',
    'List the board under `hardware`.',
  ],
  'power-miswired': [
    'warning',
    'The BMC of a node controls a different machine.',
    'Correct its address under `power`.',
  ],
  'power-unread': ['warning', 'The BMC or plug of an unreachable node cannot be read.', 'Run `ichor power status`.'],
  'powered-off': ['warning', 'A node is powered off, and `apply` does not start it.', 'Run `ichor power on`.'],
  'balancer-backends': [
    'warning',
    "The load balancer's backends differ from the control planes in the cluster file.",
    'Update it with `ichor export balancer`.',
  ],
  'container-upgrade': [
    'error',
    'Talos cannot upgrade a node that runs in a container.',
    'Recreate the container from the new image, with the same volumes.',
  ],
  'disk-over-committed': [
    'error or warning',
    'The volumes do not fit on their disk. This is an error if a volume would get less than its minimum size.',
    'Make them smaller, or use another disk.',
  ],
  'encryption-format-stays': [
    'warning',
    'A new cipher, key size or block size does not apply to a volume that exists.',
    'Recreate the volume with `ichor wipe`.',
  ],
  'ephemeral-takes-all': [
    'error',
    'EPHEMERAL takes the whole system disk, and leaves no room for a volume.',
    'Set `volumes.EPHEMERAL.maxSize`.',
  ],
  'etcd-elsewhere': [
    'error',
    "A machine that is not in the cluster file may hold this cluster's etcd.",
    'Add it to the file, or reset it.',
  ],
  'etcd-member-removed': [
    'error',
    'A control plane was removed from etcd and still has its old data.',
    'Reset its EPHEMERAL volume, as the finding shows.',
  ],
  'etcd-member-unnamed': [
    'error',
    'etcd has a member that is not in the cluster file.',
    'Add it to the file, or run `ichor remove`.',
  ],
  'foreign-node': [
    'error',
    "A machine of another cluster answers at the node's address.",
    'Check the address, and that the secrets bundle is current. Choose "Reset Talos installation" in the boot menu only if the machine was never in this cluster and its disk can be wiped.',
  ],
  'foreign-vm': [
    'error',
    'The VM id belongs to a VM that Ichor did not create.',
    "Choose another `proxmox.vmid`, or set `mac` to that VM's MAC address.",
  ],
  'gate-program-missing': [
    'warning',
    "A gate's program does not exist on this computer, or is not executable.",
    'Install it, or fix its path. A path is relative to the cluster file.',
  ],
  'identity-mismatch': [
    'error',
    "Another machine answers at the node's address.",
    'Correct `mac`, `uuid` or `serial`, or pass the address with `--at`.',
  ],
  'image-content': [
    'warning',
    'A node lacks an extension or kernel argument that its schematic should have.',
    '`ichor image diff` shows the difference.',
  ],
  'image-unread': ['warning', 'Ichor cannot tell which image a node runs.', 'The finding says why.'],
  'install-disk-ambiguous': [
    'error or warning',
    'Several disks match `install.disk`, and Talos would overwrite the first.',
    'Use the selector that `ichor discover` shows for the disk.',
  ],
  'install-disk-is-another': [
    'warning',
    '`install.disk` does not select the disk that Talos runs from, so a reinstall would overwrite another disk.',
    'Correct `install.disk`.',
  ],
  'install-disk-missing': [
    'error',
    'No disk of the machine matches `install.disk`.',
    'Correct the selector. `ichor discover` lists the disks.',
  ],
  'install-disk-small': ['warning', 'The install disk is smaller than Talos recommends.', 'Use a larger disk.'],
  'install-disk-tight': [
    'warning',
    'EPHEMERAL has little room for container images, so the kubelet may evict pods.',
    'Use a larger disk, or raise the `maxSize` of EPHEMERAL.',
  ],
  'install-disk-too-small': ['error', 'The install disk is too small for Talos.', 'Use a larger disk.'],
  'kubernetes-port-closed': [
    'warning',
    'Talos answers on a control plane, but the Kubernetes API does not.',
    'Check the firewall between you and port 6443.',
  ],
  'link-ambiguous': [
    'warning',
    'The machine has several links, and the cluster file does not specify which one gets the address.',
    'Set `mac` or `link`.',
  ],
  'link-down': ['warning', 'The link that gets the address has no carrier.', 'Check the cable and the port.'],
  'link-missing': [
    'error or warning',
    'The machine does not have a link that its config names.',
    'Correct the MAC address or name.',
  ],
  'manifest-behind': [
    'notice',
    'Talos has a newer manifest for an object than the one in the cluster.',
    'Run `ichor apply --confirm sync:manifests`.',
  ],
  'manifest-stays': [
    'warning',
    'A component is disabled in the config, but still runs in the cluster.',
    'Delete it with kubectl, as the finding shows.',
  ],
  'name-taken': [
    'error',
    "The node's name belongs to another running machine.",
    'Rename one of them, or remove the old one first.',
  ],
  'node-edited': [
    'warning or notice',
    'Someone changed a label, annotation or taint on the Node by hand.',
    'Put the change into the cluster file, or undo it.',
  ],
  'node-still-runs': [
    'error',
    'A new machine waits to replace a node whose old machine still runs.',
    'Power the old machine off, and never boot its disk again.',
  ],
  'node-unnamed': [
    'error',
    'The cluster has a Node that is not in the cluster file.',
    'Add it to the file, or run `ichor remove`.',
  ],
  'other-cni': [
    'error',
    'The cluster runs a different CNI from the one in the cluster file.',
    'Set `network.cni` to the running CNI. Ichor does not replace a CNI.',
  ],
  'other-gitops': [
    'error',
    'The cluster runs a different GitOps tool from the one in the cluster file.',
    'Set `gitops` to the running tool, or uninstall that tool first.',
  ],
  'ranges-differ': [
    'error',
    'A new node would join with CIDRs or a DNS domain that differ from those of the cluster.',
    "Write the cluster's values under `network`.",
  ],
  'role-changed': [
    'error',
    'The role of a running node differs from its role in the cluster file.',
    'Put the old role back in the cluster file, run `ichor reset`, then change the role.',
  ],
  'separate-etcds': [
    'error',
    'The control planes belong to separate etcd clusters.',
    'Reset the control planes whose data you do not need.',
  ],
  'talosconfig-endpoints': [
    'warning',
    'The endpoints in your talosconfig are not the control planes.',
    'Run `ichor talosconfig`.',
  ],
  'talosconfig-expires': [
    'warning',
    'The certificate in your talosconfig has expired or expires soon.',
    'Run `ichor talosconfig`.',
  ],
  'talosconfig-missing': ['notice', 'Your talosconfig has no context for this cluster.', 'Run `ichor talosconfig`.'],
  'talosconfig-other-cluster': [
    'error',
    "Your talosconfig has a context with this cluster's name, but the context belongs to another cluster.",
    'Run `ichor talosconfig --replace` if that cluster is gone.',
  ],
  'talosconfig-unreadable': ['warning', 'Your talosconfig cannot be read.', 'Fix or remove the file.'],
  'unlike-the-cluster': [
    'notice',
    'A new node gets Talos defaults that the older nodes do not have.',
    'Add a patch that makes all nodes the same.',
  ],
  'vip-taken': [
    'warning',
    'Another machine answers at the VIP.',
    'Choose an address that is free and outside the DHCP range.',
  ],
  'vm-host-memory': [
    'error or warning',
    'The guests of a Proxmox host would get more memory than the host has. This is an error if `proxmox.hostReserve` is set.',
    'Lower `proxmox.memory`, or use another host.',
  ],
  'vm-network-and-address': [
    'error',
    'A VM would change both its address and its bridge or VLAN in one run.',
    'Apply one change after the other, or rebuild the node.',
  ],
  'vm-not-adopted': [
    'notice',
    "The node's VM was created by another tool, so Ichor does not change it.",
    'Apply with `--confirm adopt:NODE`.',
  ],
  'vm-not-the-node': [
    'warning',
    '`proxmox.vmid` refers to a different machine from the one that runs the node.',
    'Correct `proxmox.vmid`.',
  ],
  'vm-snapshot': [
    'warning',
    'The VM of a control plane has a snapshot. A rollback would bring back old etcd data.',
    'Delete the snapshot, and back up etcd instead.',
  ],
  'vm-unread': ['warning', 'The Proxmox API could not be read.', 'Check `proxmox.url`, the token and the certificate.'],
  'volume-below-xfs': ['notice', 'A volume can become smaller than XFS supports.', 'Set `minSize`.'],
  'volume-disk-slot': [
    'error or warning',
    'A volume names a Proxmox data disk whose slot does not match its position in `proxmox.disks`.',
    'Restore the order of the list, or select the disk by its link.',
  ],
  'volume-on-other-disk': [
    'warning',
    'A volume is on a disk that its `disk` selector does not match. Ichor does not move the volume.',
    'Correct `disk`, or recreate the volume with `ichor wipe`.',
  ],
  'volume-not-encrypted': [
    'error',
    'The cluster file enables encryption for a system volume, such as STATE, that already exists unencrypted.',
    'Run `ichor rebuild --node`.',
  ],
  'image-not-booted': [
    'warning',
    'A node has a new image installed but has not booted it yet. The next reboot starts that image.',
    'Run `ichor apply`, or drop the image with `ichor rollback`.',
  ],
  'volume-disk-ambiguous': [
    'error or warning',
    "Several disks match a volume's `disk`. This is an error if one of them holds other data.",
    'Use the selector that `ichor discover` shows for the disk.',
  ],
  'volume-disk-foreign': [
    'error',
    "A volume's disk holds other data, and Talos does not overwrite it.",
    'Wipe the disk if you do not need the data.',
  ],
  'volume-disk-missing': ['error', "No disk of the machine matches a volume's `disk`.", 'Correct the selector.'],
  'volume-locked': [
    'error',
    'Talos cannot open an encrypted volume. Ichor plans nothing for it.',
    'Make its key available: the KMS, the TPM state, or the key in the config.',
  ],
  'volume-left': [
    'notice',
    'A volume is no longer in the cluster file, but its partition and data remain.',
    '`ichor wipe` frees the space.',
  ],
  'volume-sizes-inverted': ['error', "A volume's minimum size is above its maximum on this disk.", 'Correct one.'],
  'volume-without-room': ['error', 'The disk has no room for a new volume.', 'Make it smaller, or use another disk.'],
} as const satisfies RuleEntries;
