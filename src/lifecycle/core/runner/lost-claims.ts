/** Finds the claims, host folders and storage replicas whose data a step destroys or unmounts. */
import { shellWord } from '../../../base/shell-word.ts';
import { VOLUME_BACKUP_PLACES } from '../../../catalog/features/volume-backup.ts';
import { mountPathOf } from '../../../images/disks/volume-documents.ts';
import {
  AWAITED_REPLICAS,
  LAST_REPLICA,
  lastReplicas,
  MORE_REPLICAS,
  REPLICA_NAMESPACE,
  wipedReplicasFinding,
} from '../../../health/longhorn/lost-replicas.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import { claimsOn, type ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import type { Plan } from '../plan/plan.ts';
import { claimBackupOf, claimsErasedBy, isSavedFirst } from '../step/save-claims.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { isBelowMountOf, pathMatcher, volumeAt, wipedPathMatcher, wipedReplicaMatcher } from '../step/volume-paths.ts';
import { wipeMarksOf } from '../step/wipes.ts';
import { claimedPaths, claimsIn, type Place } from './claim-places.ts';

/** Reports the data that the steps destroy. The claims of a node that is both wiped and deleted are reported once. */
export function lostDataFindings(
  { wiping, deleting }: Readonly<Record<'wiping' | 'deleting', readonly Step[]>>,
  load: ClusterLoad,
  observation: Observation,
): readonly Finding[] {
  const wiped = wiping.flatMap((step, index) => {
    const isDeleted = deleting.some(({ node }) => node === step.node);
    return isDeleted
      ? [
          ...hostPathFindings(lossByWipe(step, observation), load, observation),
          ...replicaPlaceFindings(step, load, observation),
        ]
      : wipedClaimFindings(step, load, observation, wiping.slice(0, index));
  });
  const saved = wiping.flatMap((step) => claimsErasedBy(step).filter((claim) => isSavedFirst(step, claim)));

  return [...wiped, ...deleting.flatMap((step) => deletedNodeClaimFindings(step, load, observation, saved))];
}

/** Reports the claims on a node that is being deleted. They remain, and keep their pods from starting elsewhere. */
function deletedNodeClaimFindings(
  step: Step,
  load: ClusterLoad,
  observation: Observation,
  saved: readonly string[],
): readonly Finding[] {
  const { deletesNode: node = '' } = traitsOf(step);
  const name = step.node ?? node;
  const warn = volumeWarningFactory(name, name);
  const unsaved = claimsOn(node, load).filter((claim) => !saved.includes(claim));
  const paths = unsaved.flatMap((claim) => load.claimPaths?.get(claim) ?? []);
  const copy =
    unsaved.length > 0 && nodeIn(observation, name)?.reached.kind === 'secure'
      ? ` ${copyHint(name, paths, observation)}`
      : '';

  return [
    ...warn(
      'the data of these PVCs is on the machine being removed',
      describeClaims(claimsOn(node, load), load),
      `Pods that use these volumes will wait for the removed machine. Restore the data, or delete the PVCs.${copy}`,
    ),
    ...warn(
      LAST_REPLICA,
      lastReplicas(load, (replica) => replica.node === node),
      MORE_REPLICAS,
    ),
  ];
}

/** `earlier` are the plan's wipes before this one, with which it may erase all replicas of a volume. */
export function wipedClaimFindings(
  step: Step,
  load: ClusterLoad,
  observation: Observation,
  earlier: readonly Step[] = [],
): readonly Finding[] {
  const name = step.node ?? '';
  const node = nodeObjectName(name, observation);

  // A CSI driver does not report a volume's path.
  const unknown = claimsOn(node, load).filter((claim) => !load.claimPaths?.get(claim));
  const gone = earlier.map((wipe) => wipedReplicaMatcher(wipe, observation));
  const warn = volumeWarningFactory(name, name);

  return [
    ...placeFindings(lossByWipe(step, observation), load, observation),
    ...warn(
      'the data of these PVCs is on one of its disks, and may be wiped',
      describeClaims(unknown, load),
      'Copy the data first if you need it. The PVCs stay bound.',
    ),
    ...replicaPlaceFindings(step, load, observation),
    ...warn(
      LAST_REPLICA,
      lastReplicas(load, wipedReplicaMatcher(step, observation), gone),
      wipeMarksOf(step).awaitsReplicas ? AWAITED_REPLICAS : MORE_REPLICAS,
    ),
  ];
}

/**
 * Reports the PVCs on the disks that an install overwrites. A machine in maintenance mode mounts nothing, so only the label of a partition
 * that stays proves that a claim is safe.
 */
export function overwrittenClaimFindings(step: Step, load: ClusterLoad, observation: Observation): readonly Finding[] {
  const name = step.node ?? '';
  const { overwrites: erased = [] } = traitsOf(step);
  const facts = nodeIn(observation, name)?.facts;
  const labels = ((facts && valueOf(facts.disks)) ?? []).flatMap(({ contents }) => contents);

  const lost = claimsOn(nodeObjectName(name, observation), load).filter((claim) => {
    const path = load.claimPaths?.get(claim) ?? '';
    const volume = labels.find((id) => id.startsWith('u-') && isBelowMountOf(id)(path));
    return !path.startsWith('/dev/') && erased.includes(volume ?? 'EPHEMERAL');
  });

  return volumeWarningFactory(name, name)(
    'the install erases the data of these PVCs, unless it is on another disk',
    describeClaims(lost, load),
    'The PVCs stay bound, and no etcd backup holds their data. To keep it, boot the installed Talos, or copy the disk first.',
  );
}

/** Describes volumes that pods lose, although their data stays on the disk. */
export interface Unmounting {
  readonly node: string;
  readonly volumes: readonly string[];
  readonly fate: string;
}

export function unmountingsIn({ steps, findings }: Plan): readonly Unmounting[] {
  const removed = steps.flatMap((step) => {
    const { unmounts = [], covers = [] } = traitsOf(step);
    const node = step.node ?? '';
    return [
      { node, volumes: unmounts, fate: 'is unmounted' },
      { node, volumes: covers, fate: 'is hidden by a new volume' },
    ].filter(({ volumes }) => volumes.length > 0);
  });
  const pending = findings
    .filter(({ rule }) => rule === 'volume-type-pending')
    .map(({ node = '', subject = '' }) => ({ node, volumes: [subject], fate: 'is hidden at the next boot' }));

  return [...removed, ...pending];
}

export function unmountedDataFindings(
  { node: name, volumes, fate }: Unmounting,
  load: ClusterLoad,
  observation: Observation,
): readonly Finding[] {
  const node = nodeObjectName(name, observation);
  const isOnVolume = pathMatcher({ volumes, disks: [] }, nodeIn(observation, name)?.facts);
  const isLost = (path: string): boolean => isOnVolume(path) || volumes.some((id) => isBelowMountOf(id)(path));
  const replicas = lastReplicas(load, (replica) => replica.node === node && isLost(replica.path));

  return [
    ...placeFindings(
      { name, has: isLost, mounts: volumes.flatMap((id) => mountPathOf(id) ?? []), fate },
      load,
      observation,
    ),
    ...volumeWarningFactory(name, name)(LAST_REPLICA, replicas, MORE_REPLICAS),
  ];
}

interface Loss extends Place {
  /** The node's name in the cluster file. */
  readonly name: string;
  /** Follows "the data": `is wiped`. */
  readonly fate: string;
  /** Pods keep their plain host folders. */
  readonly isOfKubelet?: true;
  /** This says whether a wipe's run backs up the local-path PVCs that it has `erased`. */
  readonly backup?: ReturnType<typeof claimBackupOf>;
  readonly erased?: readonly string[];
  readonly endsCluster?: boolean;
}

function lossByWipe(step: Step, observation: Observation): Loss {
  const name = step.node ?? '';
  const facts = nodeIn(observation, name)?.facts;
  const has = wipedPathMatcher(step, facts);
  const mounts = ((facts && valueOf(facts.volumes)) ?? []).flatMap(({ id }) => mountPathOf(id) ?? []).filter(has);

  return {
    name,
    has,
    mounts,
    fate: 'is wiped',
    backup: claimBackupOf(step),
    erased: claimsErasedBy(step),
    endsCluster: traitsOf(step).givesUpQuorum,
  };
}

/** Names the claims and host folders that have data in the place. */
export function placeFindings(loss: Loss, load: ClusterLoad, observation: Observation): readonly Finding[] {
  const { name, fate, isOfKubelet } = loss;
  const node = nodeObjectName(name, observation);
  const warn = (what: string, claims: readonly string[]): readonly Finding[] =>
    volumeWarningFactory(name, name)(
      what,
      describeClaims(claims, load),
      isOfKubelet
        ? 'The files stay on the disk, but a pod that starts afterwards may not find them. Keep the entry while the PVCs are in use.'
        : `${loss.endsCluster === true ? '' : 'The PVCs stay bound. '}${keepHint(loss, claims, load, observation)}`,
    );

  // A PVC that the run saves first needs no warning beside its row in the plan.
  const claims = claimsIn(loss, node, load).filter((claim) => loss.backup !== 'all' || !loss.erased?.includes(claim));

  // The finding of the folders names these by their pods.
  const shown = isOfKubelet
    ? []
    : load.pods.flatMap((pod) =>
        pod.claims.flatMap((claim) =>
          pod.node === node && claimedPaths(pod, claim, load).some(loss.has) ? `${pod.namespace}/${claim}` : [],
        ),
      );

  return [
    ...(isOfKubelet ? [] : hostPathFindings(loss, load, observation)),
    ...warn(
      `the data of these PVCs ${fate}`,
      claims.filter((claim) => load.localClaims.has(claim)),
    ),
    ...warn(
      `these PVCs are not bound to a node, and their data on this node ${fate}`,
      claims.filter((claim) => !load.localClaims.has(claim) && !shown.includes(claim)),
    ),
  ];
}

function keepHint(
  { name, backup }: Loss,
  claims: readonly string[],
  load: ClusterLoad,
  observation: Observation,
): string {
  const paths = claims.flatMap((claim) => load.claimPaths?.get(claim) ?? []);

  return `${backup === 'none' ? 'Ichor knows of no backup of them. ' : ''}${copyHint(name, paths, observation)}`;
}

/** Returns the claims, host folders and last replicas that the node loses with EPHEMERAL. A claim without a known path counts. */
export function dataOnEphemeral(name: string, load: ClusterLoad, observation: Observation): readonly string[] {
  const node = nodeObjectName(name, observation);
  const isWiped = pathMatcher({ volumes: ['EPHEMERAL'], disks: [] }, nodeIn(observation, name)?.facts);
  const claims = claimsOn(node, load).filter((claim) => {
    const path = load.claimPaths?.get(claim) ?? '';
    return path === '' || isWiped(path);
  });
  const replicas = lastReplicas(load, (replica) => replica.node === node && isWiped(replica.path));

  return [...claims, ...hostPathUsers(node, load, isWiped).keys(), ...replicas];
}

/** Names the disks with replicas that the step wipes, each with the Talos volume on which it lies. */
function replicaPlaceFindings(
  step: Step,
  { replicaPlaces = [] }: ClusterLoad,
  observation: Observation,
): readonly Finding[] {
  const node = step.node ?? '';
  const facts = nodeIn(observation, node)?.facts;
  const places = replicaPlaces.filter(wipedReplicaMatcher(step, observation)).map(({ path }) => {
    const volume = volumeAt(path, (facts && valueOf(facts.volumes)) ?? []);
    return volume === undefined ? path : `${path}, on ${volume.id}`;
  });

  return places.length === 0 ? [] : [wipedReplicasFinding(node, places)];
}

/** Reports the host folders that are lost, with the pods that use them directly or through a volume that is bound to no node. */
function hostPathFindings({ name, has, fate }: Loss, load: ClusterLoad, observation: Observation): readonly Finding[] {
  const users = hostPathUsers(nodeObjectName(name, observation), load, has);
  const named = [...users].map(([path, pods]) => `${path} (used by ${[...pods].join(', ')})`);

  return volumeWarningFactory(name, name)(
    `the data in these directories ${fate}`,
    named.toSorted(),
    copyHint(name, [...users.keys()], observation),
  );
}

/** The host folders of their pods hold replicas and PVCs, which are reported by themselves. */
const STORAGE_NAMESPACES: readonly string[] = [REPLICA_NAMESPACE, VOLUME_BACKUP_PLACES.namespace];

function hostPathUsers(
  node: string,
  load: ClusterLoad,
  isWiped: (path: string) => boolean,
): ReadonlyMap<string, ReadonlySet<string>> {
  const users = new Map<string, Set<string>>();
  for (const pod of load.pods.filter(
    (candidate) => candidate.node === node && !STORAGE_NAMESPACES.includes(candidate.namespace),
  )) {
    const unpinned = pod.claims.filter((claim) => !load.localClaims.has(`${pod.namespace}/${claim}`));
    const paths = [...pod.hostPaths, ...unpinned.flatMap((claim) => claimedPaths(pod, claim, load))];
    for (const path of paths.filter(isWiped)) users.set(path, (users.get(path) ?? new Set<string>()).add(podName(pod)));
  }

  return users;
}

/** Reports the wiped folders when the pods are unknown. `folders` is undefined if the node could not list its folders either. */
export function wipedFolderFindings(
  step: Step,
  folders: readonly string[] | undefined,
  observation: Observation,
): readonly Finding[] {
  const node = step.node ?? '';
  if (folders === undefined) {
    const message = `${node}: Ichor cannot tell which pods have data there, since neither Kubernetes nor the node answers`;
    return [{ severity: 'warning', rule: 'drain-unknown', message, node }];
  }

  const wiped = folders.filter(wipedPathMatcher(step, nodeIn(observation, node)?.facts));
  return volumeWarningFactory(node, node)(
    'these directories are wiped, and may hold the data of pods',
    wiped,
    copyHint(node, wiped, observation),
  );
}

/**
 * Returns the commands that copy the data first. The copy goes through the Talos API, so it works without Kubernetes. Only the archive
 * form keeps the files' owners.
 */
function copyHint(node: string, paths: readonly string[], observation: Observation): string {
  const folders = paths.filter((path) => !path.startsWith('/dev/')).toSorted();
  if (folders.length === 0) return 'Copy the data first if you need it.';

  const commands = folders.map((path) => {
    const archive = `${node}${path.replaceAll('/', '-')}.tar.gz`;
    return `ichor talosctl ${shellWord(node)} -- copy ${shellWord(path)} - > ${shellWord(archive)}`;
  });
  const first =
    nodeIn(observation, node)?.reached.kind === 'secure' ? 'copy it first' : 'start the node and copy it first';
  const lead = `An etcd backup does not hold this data. To keep it, ${first} (docs/guide/first-volume.md shows how to put it back):`;

  return [lead, ...commands].join('\n    ');
}

function volumeWarningFactory(
  node: string | undefined,
  shown: string,
): (what: string, names: readonly string[], hint: string) => readonly Finding[] {
  return (what, names, hint) =>
    names.length === 0
      ? []
      : [
          {
            ...byRule('volumes-lost'),
            message: `${shown}: ${what}: ${names.join('; ')}`,
            hint,
            node,
          },
        ];
}

function describeClaims(claims: readonly string[], { pods, claimPaths }: ClusterLoad): readonly string[] {
  return claims.map((claim) => {
    const users = pods.filter((pod) => pod.claims.some((name) => `${pod.namespace}/${name}` === claim)).map(podName);
    const path = claimPaths?.get(claim);
    const place = path === undefined ? claim : `${claim} at ${path}`;
    return users.length === 0 ? place : `${place} (used by ${users.join(', ')})`;
  });
}
