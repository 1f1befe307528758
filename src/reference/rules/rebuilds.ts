/** Rules about what is lost in a rebuild or destroy, and what survives. */
import type { RuleEntries } from './rule-entry.ts';

export const REBUILD_RULES = {
  'not-reinstalled': [
    'warning',
    'A rebuild does not reinstall some of the running workloads.',
    'Add them to the cluster file or to Git.',
    'in-plan',
  ],
  'rebuild-continues': [
    'warning',
    'An earlier rebuild wiped the machines but did not complete, so this run only finishes that rebuild.',
    'To wipe the machines once more, add `--again`.',
    'in-plan',
  ],
  'checkout-behind': [
    'warning or notice',
    'The checkout lacks the commit that the cluster has synced, so an empty plan may come from an old cluster file. If its bootstrap chain differs from what runs, a rebuild needs a consent.',
    'Run `git pull`.',
    'in-plan',
  ],
  'checkout-not-compared': [
    'warning',
    'Ichor cannot tell whether the checkout is outdated: the cluster is down or syncs no Git commit, or the clone is shallow or cannot be asked.',
    'Make sure that the directory has the current versions.',
    'in-plan',
  ],
  'rebuild-source-fails': [
    'warning',
    'The new cluster could not get its CNI, GitOps tool or repository: a version or branch does not exist, or a login is refused or unreadable.',
    'Correct the version, the repository or the credentials.',
    { breaks: ['addon-install'] },
  ],
  'rebuild-source-unchecked': [
    'warning',
    'The CNI, the GitOps tool or the login to its repository could not be checked before the wipe.',
    'Fix the cause, or check it by hand.',
    'in-plan',
  ],
  'rebuild-older-version': [
    'warning',
    'A rebuild installs an older version of an add-on than the one that runs.',
    'Set its `version` to the running one.',
    'in-plan',
  ],
  'rebuild-other-release': [
    'warning',
    'A rebuild installs Argo CD under another release name than one that runs, so Git may add a second Argo CD.',
    'Set `gitops.argocd.release` to the name that the release has in Git.',
    'in-plan',
  ],
  'rebuild-other-flux': [
    'warning',
    'flux-operator runs Flux, and the rebuilt cluster gets the published manifest instead.',
    'List manifests with the same settings in `gitops.flux.manifests`.',
    'in-plan',
  ],
  'rebuild-without-cni': ['warning', 'The rebuilt cluster will have no pod network.', 'Set `network.cni`.', 'in-plan'],
  'secrets-outlive': [
    'notice',
    'The Secrets under `keep` are saved before the cluster is destroyed.',
    'Keep the file with the saved Secrets.',
  ],
  'replicas-not-rebuilt': [
    'warning',
    'The run erases replicas of detached Longhorn volumes, which Longhorn by default rebuilds only once they are attached.',
    'Start their applications, or set `offlineRebuilding` on the volumes.',
    'in-plan',
  ],
  'etcd-two-left': [
    'notice',
    'The removal leaves etcd with two members, which survive no failure.',
    'Add a third control plane, or remove another one.',
  ],
  'replicas-wiped': [
    'notice',
    'The run erases a directory or device in which Longhorn keeps replicas.',
    'Check that each volume has a replica elsewhere, or a backup. Afterwards, register the disk in Longhorn again.',
  ],
  'longhorn-manual-step': [
    'notice',
    'Longhorn keeps a wiped or replaced disk, a removed node, or a replica count that its nodes cannot meet.',
    "Run the printed commands. Ichor changes none of Longhorn's objects.",
  ],
  'ceph-disk-left': [
    'warning',
    "A Ceph OSD outlives a rebuild, or copies of its label can outlive Talos's fast wipe. Rook does not take such a disk.",
    'If its data may go, overwrite the disk with zeroes.',
    'in-plan',
  ],
  'volumes-backed-up': [
    'notice',
    'The run erases local-path PVCs, and backs them up once more after their pods have stopped.',
    '`apply` and `rebuild` restore them. After another command, run `ichor restore --volumes all`.',
  ],
  'volume-backup-held': [
    'notice',
    'The cluster file lacks a node, so updating `volume-backup` would stop that node’s backups.',
    'Add the node to the file, or remove it from the cluster.',
  ],
  'volume-backups-move': [
    'warning',
    'The backups of the PVCs go to another bucket, directory or S3 endpoint, and the earlier ones stay behind.',
    'Copy the repository’s directory to the new location first, or read the earlier backups with restic.',
    'in-plan',
  ],
  'volumes-not-backed-up': [
    'warning',
    'The run erases local-path PVCs of which it takes no new backup.',
    'Check that the listed backups are new enough.',
    'in-plan',
  ],
  'volumes-unread': [
    'warning',
    'The run may lose PVCs, and Kubernetes has not listed them. It can neither back them up nor restore them.',
    'Run the command again, unless this is an emergency.',
    'in-plan',
  ],
  'volume-backups-unclaimed': [
    'notice',
    'A restore of a namespace or of all PVCs has found backups whose PVC does not exist.',
    'Create the PVC, or restore into another one with `--history`.',
  ],
  'volume-restore-leaves-out': [
    'warning',
    'A restore leaves a PVC out, and so ends as failed. It has no backup of that time or no directory, or Ichor cannot stop what uses it.',
    'Follow the hint, and restore that PVC afterwards.',
    'in-plan',
  ],
  'volume-restore-left-to-you': [
    'warning',
    'The run does not restore a PVC that it loses, or that an interrupted run has lost: Ichor cannot stop what uses it, its workload has a live replica elsewhere, it has new files by now, or its backups cannot be listed.',
    'Let the application copy its data from a replica, or run the printed command afterwards.',
    'in-plan',
  ],
  'volumes-lost': [
    'warning',
    'The run erases, may erase, unmounts or hides the data of persistent volumes or hostPath directories on the node.',
    'Back up or move the data first.',
    'in-plan',
  ],
  'volumes-outlive': [
    'warning',
    'Persistent volumes on external storage remain after the cluster is destroyed, and nothing refers to them any more.',
    'Save their manifests to use them again, or delete their PVCs first.',
    'in-plan',
  ],
  'workloads-unread': [
    'notice',
    'A rebuild cannot list the workloads that will not come back.',
    'Repair Kubernetes first if you need the list.',
  ],
} as const satisfies RuleEntries;
