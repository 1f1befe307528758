/** Rules about the actions that a run would take, and about anything that currently blocks the run. */
import type { RuleEntries } from './rule-entry.ts';
import { RUNNING_ADDON_RULES } from './running-addons.ts';

export const RUN_RULES = {
  'backup-differs': [
    'warning',
    'The Nodes or the cluster name in the backup differ from the cluster file.',
    'Check that it is the right backup. `ichor remove` deletes Nodes that are gone.',
  ],
  'restore-leaves-out': [
    'warning',
    'A node does not answer or has no config, so the restore does not handle it.',
    'Afterwards, reboot it if it kept running, or add it with `ichor apply`.',
  ],
  'restore-upgrades': [
    'warning',
    'Kubernetes on the control planes is one minor version newer than in the backup, so the restore upgrades the data.',
    'Nothing to do, if the upgrade between these versions has succeeded before.',
  ],
  'address-taken': [
    'error',
    'A node would move to an address that another node has.',
    'Choose a free address. To swap two addresses, use a temporary third one.',
  ],
  'already-installed': [
    'error or warning',
    'Talos is already on the disk, so the machine boots that installation instead of installing again.',
    'To reinstall, reset the installation from the boot menu.',
  ],
  'api-version-removed': [
    'warning',
    'Some objects were written with an API version that the new Kubernetes version no longer serves.',
    'Update `apiVersion` in their manifests and charts.',
  ],
  'boot-media-too-old': [
    'error or warning',
    "The node's config would be rejected by the Talos version that the machine runs in maintenance mode, either now or after a reset.",
    'Upgrade the node first, or have newer boot media ready.',
  ],
  'boot-server-follows': [
    'notice',
    'The node always boots from the network, so its boot server must serve the new version.',
    'Run `ichor export netboot` after the upgrade, unless you use `ichor serve netboot`.',
  ],
  'budget-unknown': [
    'warning',
    '`--confirm` names a PodDisruptionBudget that does not exist.',
    '`kubectl get pdb -A` lists them.',
  ],
  'canary-passed': [
    'warning',
    'The nodes selected with `--node` would change before the canary node.',
    'Include the canary.',
  ],
  'cni-differs-from-git': [
    'warning',
    '`network.cni` differs from the chart in Git. Ichor installs the chart from Git.',
    'Remove `version` and `values`, or change them in Git.',
  ],
  'cni-lacks-for-talos': [
    'warning',
    "The CNI's values in Git lack settings that Talos needs.",
    'Add them in Git first.',
  ],
  'cni-not-from-git': [
    'warning',
    'The CNI is installed as the cluster file says, because its chart could not be read from Git.',
    'Set `checkout` to a local clone.',
  ],
  'cni-waits-for-kube-proxy': [
    'warning',
    'The CNI still routes Service traffic, so Ichor does not change it until kube-proxy runs.',
    'Run `ichor apply --confirm sync:manifests`.',
  ],
  'config-no-way-back': [
    'warning',
    "The node's config has documents that the previous Talos does not know.",
    'Reinstall it with the older version instead.',
  ],
  'config-rewritten': [
    'notice',
    "The change converts the node's config to the documents of Talos 1.14, which older versions cannot read.",
    'Nothing to do, unless you plan to roll back.',
  ],
  'config-unread': [
    'warning',
    "A node's machine config could not be read, so it is not compared.",
    'The finding says why.',
  ],
  'confirm-unknown': ['warning', 'A `--confirm` value matches nothing in this cluster.', 'Check the spelling.'],
  'not-in-effect': [
    'warning',
    'A key of the cluster file takes effect only after a change that Ichor cannot make in a run, such as a new install or a DHCP lease.',
    'Make the change that the finding names, or write the current value into the cluster file.',
  ],
  'effect-unread': ['warning', 'Ichor could not read whether a setting has taken effect.', 'Run the command again.'],
  'counts-from-next-boot': ['notice', 'A setting is stored, and takes effect at the next boot.', 'Nothing to do.'],
  downgrade: [
    'warning',
    'The cluster file specifies an older version than the cluster runs.',
    'Update the file, or confirm with `downgrade:NODE`.',
  ],
  'drain-budget': [
    'warning or notice',
    'A PodDisruptionBudget may block the drain.',
    'Scale the workload up, or confirm with `suspend:budget/NAMESPACE/NAME`.',
  ],
  'drain-finalizer': [
    'warning or notice',
    'A pod has a finalizer, which can block the drain.',
    'Check that its controller runs.',
  ],
  'drain-local-data': [
    'warning or notice',
    'An evicted pod has data on this node only.',
    'Check that the pod does not need that data.',
  ],
  'drain-no-replica': [
    'warning or notice',
    'An evicted pod has no other replica.',
    'Scale the workload up, or accept the downtime.',
  ],
  'drain-no-room': [
    'warning or notice',
    'No other node has room for an evicted pod.',
    'Add capacity, or accept the downtime.',
  ],
  'drain-outage': [
    'notice',
    'No other node can take the pods, so they are down until the node is back.',
    'Nothing to do.',
  ],
  'drain-storage': [
    'warning',
    'The storage system is not healthy enough to lose a node.',
    'Wait until it has recovered.',
  ],
  'drain-unknown': [
    'warning or notice',
    'Ichor could not check what would block a drain: the plan is offline, or the Kubernetes API did not answer.',
    'Run `ichor plan` against the running cluster.',
  ],
  'encryption-key-not-written': [
    'error',
    'An encryption key would be removed, but Talos could not write the remaining keys to the volume.',
    "Fix the cause that the volume's status shows, and reboot.",
  ],
  'encryption-key-removed': [
    'error',
    'An encryption key would be removed before the node has booted with the remaining keys.',
    'Run `ichor reboot`, then `ichor apply`.',
  ],
  'encryption-keys-replaced': [
    'error',
    'All keys of an encrypted volume would be replaced at once.',
    'Add the new key, apply and reboot. Then remove the old one.',
  ],
  'encryption-removed': [
    'error',
    'The cluster file has no keys for an encrypted volume, so the node would not boot.',
    'Restore `encryption`.',
  ],
  'endpoint-gap': [
    'notice',
    'The Kubernetes API is unavailable while the API server behind the endpoint restarts.',
    'Use a VIP or load balancer to avoid it.',
  ],
  'endpoint-goes': [
    'warning',
    '`endpoint` points to this node, so every kubeconfig stops working when the node is gone.',
    'Set `endpoint` to a VIP or another control plane first.',
  ],
  'etcd-alarm': ['warning', 'etcd has raised an alarm.', 'For NOSPACE, run `ichor etcd alarms --clear`.'],
  'bundle-outdated': [
    'error',
    'The secrets on the nodes differ from those in the bundle, so no config is sent.',
    'Pull the current bundle, or read it back with `ichor secrets import --from-node`.',
  ],
  'bundle-outdated-unused': [
    'warning',
    'The bundle is outdated, but this operation needs none of the outdated secrets.',
    'Pull the current bundle.',
  ],
  'stray-ca': [
    'warning',
    'Nodes accept a CA or a service account key that is in neither the bundle nor the cluster file.',
    'Finish the rotation that added it, drop it with `ichor rotate`, or declare it in a patch.',
  ],
  'no-bundle-copy': [
    'warning',
    'A rotation has no age recipient, so it keeps no copy of the new bundle.',
    'Encrypt the bundle, or set `backup.recipients`.',
  ],
  'not-rotated': [
    'warning',
    '`ichor rotate all` skips a secret that this cluster cannot rotate.',
    'Follow the hint of the finding, then rotate that secret.',
  ],
  'etcd-kept-alone': [
    'warning',
    'One control plane has etcd data, but its etcd does not answer. Ichor does not bootstrap a new etcd.',
    'Wait if it is starting. Otherwise `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.',
  ],
  'etcd-member-missing': [
    'warning',
    'A control plane cannot join while an etcd member is down.',
    'Bring that member back, or run `ichor remove` on it.',
  ],
  'etcd-no-way-back': [
    'warning',
    'After this upgrade, etcd cannot return to its previous version.',
    'To keep a rollback possible, upgrade the last control plane later.',
  ],
  'etcd-too-old': [
    'error',
    'A new control plane would run an etcd version that is too old to join the cluster.',
    'Give the new control plane the same Talos version as the others.',
  ],
  'etcd-without-majority': [
    'warning',
    'etcd has lost its quorum.',
    'Bring the control planes back. If they are gone, `ichor backup` saves what is left, and `ichor restore FILE` starts etcd from it.',
  ],
  'extensions-removed': [
    'warning',
    'The upgrade removes extensions that the node runs.',
    'Add them to `image.extensions` to keep them.',
  ],
  'issuer-changes': [
    'warning',
    'A new endpoint changes the token issuer, so the Kubernetes API rejects running pods for up to an hour.',
    'Restart the pods afterwards, or keep the old issuer in a patch.',
  ],
  'kubernetes-upgrade': ['error', 'Something blocks the Kubernetes upgrade.', "Follow the finding's hint."],
  'kubernetes-upgrade-follows': [
    'notice',
    'The planned changes unblock the Kubernetes upgrade, which then follows in the same run.',
    'Nothing to do.',
  ],
  ...RUNNING_ADDON_RULES,
  'manifest-left-alone': [
    'notice',
    'Ichor does not update an object that someone else owns, changed or deleted.',
    'Update it yourself.',
  ],
  'manifest-deleted': [
    'warning',
    "An object of Talos' built-in manifests is missing, and restoring it could do harm.",
    'Disable it in the cluster file, or recreate it.',
  ],
  'manifest-updated': ['notice', "The run updates objects from Talos' manifests.", 'Nothing to do.'],
  'may-stay-on': [
    'warning',
    'The Kubernetes API does not answer, so Ichor cannot find nodes that are not in the cluster file.',
    'Check for other machines before you cut the power.',
  ],
  'move-outside': [
    'notice',
    "Something outside the cluster may still use a node's old address.",
    'Update it after the move.',
  ],
  'backup-exists': [
    'warning',
    'The run creates a new, empty cluster, and a cluster of this name has a backup.',
    'Run `ichor restore` instead if you want its data.',
  ],
  'backups-unread': [
    'warning',
    'The run creates a new, empty cluster, and Ichor cannot tell whether it has a backup.',
    'Run `ichor restore` instead if the cluster had data.',
  ],
  'new-cluster': [
    'warning',
    'The run creates a new, empty cluster, and stops the pods on nodes of the old cluster.',
    'Stop if a control plane may still have etcd data.',
  ],
  'node-disk-pressure': [
    'warning',
    'A node has DiskPressure, so new images are evicted before they are used.',
    '`ichor status --evidence` shows what fills the disk.',
  ],
  'node-unreachable': ['warning', 'A node does not answer.', 'Check that it is on, and that port 50000 is open.'],
  'no-way-back': [
    'error',
    'After the wipe, Ichor would not be able to reach the machine in maintenance mode.',
    'Follow the hint, or pass `--confirm skip:way-back/NODE` if you can bring it back yourself.',
  ],
  'kubespan-stale-peer': [
    'warning',
    'The node is wiped without a reset. KubeSpan may route to its former identity for up to 30 minutes.',
    'Wait until the old identity has expired from the discovery service.',
  ],
  'medium-halts': [
    'warning',
    "Talos' ISO halts on a machine that has Talos on its disk.",
    "Use the medium's boot menu at the console, or `ichor rebuild --node`.",
  ],
  'not-wiped': [
    'warning',
    "The node does not answer, so its disk keeps the cluster's keys.",
    'Wipe the disk before the machine boots again.',
  ],
  'only-voter': [
    'warning',
    'The run reboots the only etcd member, so the Kubernetes API goes down.',
    'Confirm with `reboot:NODE`.',
  ],
  renumbered: [
    'error',
    'The address of a node differs from the cluster file, and cannot be changed now.',
    'Fix what the finding names, or restore the address.',
  ],
  'renumbering-unseen': [
    'error',
    'A node does not answer, and may still have its old address.',
    'Pass its address with `--at`.',
  ],
  'reservation-differs': [
    'warning',
    'The DHCP server gave a node a different address from the one that the cluster file reserves.',
    'Fix the reservation, and restart the machine.',
  ],
  'stays-on': [
    'warning',
    'Ichor cannot shut down a Node that is not in the cluster file or does not answer.',
    'Press its power button before you cut the power.',
  ],
  'stored-config': [
    'warning',
    'A node has a staged config that the cluster file does not ask for.',
    '`ichor reboot` activates it. To drop it, apply the running config with talosctl.',
  ],
  'talos-change': [
    'any',
    'The new Talos release changes something that this node uses.',
    'Read the note before you upgrade.',
  ],
  'talos-downgrade': [
    'error or warning',
    'The cluster file specifies an older Talos minor than the node runs.',
    'Update the file, or use `ichor rollback`.',
  ],
  'talos-upgrade-skips-minor': ['error', 'The upgrade skips a Talos minor.', 'Upgrade one minor at a time.'],
  'version-path': [
    'warning or notice',
    'The upgrade takes several stages. The plan shows only the steps of the first stage.',
    '`ichor apply` runs all stages.',
  ],
  'vip-held': [
    'warning',
    'kube-vip does not get the VIP while Talos may still announce it.',
    'Apply the config changes to the control planes first.',
  ],
  'volume-grows': ['notice', 'A volume grows at the next boot.', 'Nothing to do.'],
  'volumes-bound': [
    'warning',
    "Persistent volumes are bound to the node's old name.",
    'Move their data, or confirm with `orphan:NODE/volumes`.',
  ],
  'volumes-stay': [
    'notice',
    'Wiping the node leaves these volumes or disks intact.',
    'Erase them with `ichor reset NODE VOLUME` first if they must go.',
  ],
  'way-back-unseen': [
    'warning',
    'After its wipe the machine depends on a USB drive or a boot server, which Ichor cannot see.',
    'Check the drive, the boot server and the boot order.',
  ],
  'waits-for-cni': [
    'notice',
    'An add-on is not installed yet, because pods have no network.',
    'Install the CNI, then run `ichor apply` again.',
  ],
  'wave-passed': [
    'warning',
    'The nodes selected with `--node` would change before the nodes of an earlier wave.',
    'Include the earlier wave.',
  ],
  'would-be-refused': ['warning', 'The run would be refused in its present form.', "Follow the finding's hint."],
  'would-wait': ['any', 'The run would wait before it starts a step.', 'The finding says what the run would wait for.'],
} as const satisfies RuleEntries;
