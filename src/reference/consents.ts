/** Every form of value that `--confirm` accepts. A test checks that each action in `lifecycle/core/consent/consent.ts` has an entry. */

export const CONSENTS: Readonly<Record<string, string>> = {
  'erase:NODE':
    'A reset, removal or recovery that wipes the config or data of the node, or an install over an earlier Talos.',
  'erase:NODE/DISK':
    'Wiping that disk, installing Talos or creating a volume over the data on it, or deleting it with its VM (`scsi1`).',
  'erase:NODE/VOLUME': 'Erasing and recreating that volume, such as `u-data` or `EPHEMERAL`.',
  'erase:NODE/etcd': 'Wiping what may be the last copy of etcd.',
  'erase:pvc/NAMESPACE/NAME':
    'Replacing the files of that PVC by a backup. They are backed up first. A PVC whose node has left is created again.',
  'erase:pvc/all': 'The same for every PVC that the plan of `ichor restore --volumes all` lists.',
  'erase:kept-secrets': 'Wiping the last control plane although the Secrets under `keep` could not be saved.',
  'destroy:CLUSTER':
    'Destroying the whole cluster with `ichor destroy` or `ichor rebuild`: etcd loses its quorum and its data.',
  'destroy:CLUSTER/system-disks':
    "Destroying the whole cluster, erasing every system disk that the plan lists, and rebooting the rebuilt nodes for their upgrade. It covers no data disk. In a terminal, type the cluster's name instead.",
  'skip:way-back/NODE':
    'A wipe although Ichor cannot verify that the machine will come back in maintenance mode, or a reset after which it cannot be installed.',
  'reboot:NODE':
    'A reboot to apply a changed setting or new VM hardware, any reboot of the only control plane, or a reboot while the Kubernetes API is down.',
  'stop:NODE':
    'A shutdown of the only control plane, a shutdown while the Kubernetes API is down, or a boot from a USB drive or ISO that halts the node.',
  'start:NODE': 'Powering the machine on during `apply`, although it may have been shut down on purpose.',
  'interrupt:NODE':
    'A restart of etcd on the only control plane, or a network change there, unless it only changes name servers or opens the firewall.',
  'interrupt:pod-network':
    'The move from flannel to another CNI. Pods, Services and DNS are down until every node has rebooted.',
  'interrupt:SECRET':
    'The interruptions and revocations that `ichor rotate SECRET` causes. `interrupt:all` is for `ichor rotate all`.',
  'overwrite:secrets': 'Rotating secrets on simulated machines. This rewrites the real secrets bundle.',
  'forget:KEY':
    'Deleting an old encryption key for Secrets, such as `key2`. Snapshots that Ichor does not know about may still need it.',
  'install:NODE':
    'An upgrade to the installer image in the cluster file, if Ichor cannot tell whether the node already runs that image, or has recorded it as another version. With GRUB: installing the running image again for kernel arguments that the node lacks, or an upgrade although Ichor cannot tell which image is the default.',
  'adopt:NODE/installer':
    "Recording that the node already runs the cluster file's installer image, instead of upgrading it.",
  'send:KIND':
    'Changing a document kind or a field, such as `machine.x`, when Ichor does not know how the change affects a running node.',
  'move:NODE': 'A new address for a running node.',
  'move:CLUSTER/offline': 'Storing an untried network for the next boot of all nodes, and powering the cluster off.',
  'rename:NODE': 'A new name for a running node.',
  'orphan:NODE/pods': 'A rename although pods are pinned to the old name.',
  'orphan:NODE/volumes': 'A rename although persistent volumes are bound to the old name.',
  'forget:NODE': 'Continuing without an unreachable machine. It must never boot from its old disk again.',
  'forget:CLUSTER/etcd':
    'Starting an empty etcd although the cluster has a backup, its backups cannot be listed, or a restore has not finished. The bring-up that follows `ichor destroy` or `ichor rebuild` needs none.',
  'forget:member/NAME':
    'Removing a dead etcd member if a worker now has its name or, during a restore, if it is not in the cluster file. It must never boot from its old disk again.',
  'downgrade:NODE': 'A downgrade to an earlier patch release of Talos or Kubernetes.',
  'downgrade:commit/COMMIT':
    'Applying this commit, although it undoes a change of a commit that the checkout lacks or may lack. Without a commit, `COMMIT` is a digest of the files.',
  'downgrade:NODE/etcd': 'A rollback after which etcd may not start.',
  'downgrade:NODE/config': "A rollback to a Talos version that may reject the node's config.",
  'sync:manifests': 'Updating the objects that Talos created in the cluster, such as kube-proxy and CoreDNS.',
  'remove:addon/NAME':
    "Removing an add-on or a feature that is no longer in the cluster file. A feature's inline manifest leaves the configs, and its objects stay.",
  'adopt:addon/NAME':
    "Taking over an add-on from its current owner. The cluster file's version and values replace the running ones.",
  'downgrade:addon/NAME': 'Installing an older version of an add-on than the running one.',
  'overwrite:addon/NAME': 'Overwriting fields of an add-on that someone else has changed.',
  'overwrite:version/PRODUCT':
    'A new version of `talos` or `kubernetes`, although tuppr or the system-upgrade-controller would undo it.',
  'suspend:budget/NAMESPACE/NAME': 'Suspending a PodDisruptionBudget while a node is down.',
  'skip:gate/NAME':
    "Not waiting for `longhorn`, `ceph`, `cnpg`, `tuppr`, `system-upgrade-controller` or one of the cluster file's `gates`.",
  'skip:gates': 'Not waiting for any gate. A run that wipes disks can then erase the last replica of a volume.',
  'skip:bootstrap-check':
    'A rebuild whose bootstrap chain could not be rendered first, or comes from an outdated checkout.',
  'skip:untested-talos':
    'A restore or rebuild that erases etcd on a Talos minor with which Ichor has not been tested. Ichor may fail to start etcd again.',
  'skip:window': 'Not waiting for a maintenance window.',
  'overwrite:etcd':
    'Restoring a backup over a running cluster. Everything that Kubernetes has stored since the backup is lost.',
  'skip:backup/NODE': 'A wipe or restore although the etcd database of that node could not be saved.',
  'skip:volume-backup/NODE': 'Erasing or replacing the files of PVCs on that node without a new backup of them.',
  'skip:volume-restore':
    'Leaving the PVCs empty that `apply` or `rebuild` erases, or whose disk it replaces. An `apply` that erases nothing accepts the losses that `status` reports. No backup is deleted.',
  'adopt:NODE': 'Taking over a Proxmox VM that Ichor has not created. Ichor then changes it to match the cluster file.',
  'publish:HOST': 'Submitting a schematic with addresses or secrets to a public Image Factory.',
};
