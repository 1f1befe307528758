/** Finds the PersistentVolumeClaims whose data a step destroys, by matching Talos' volumes and disks to Kubernetes' claims. */
import { optional } from '../../../base/record.ts';
import { podName } from '../../../kubernetes/drain/pods.ts';
import { claimsOn, type ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type NodeFacts,
  type Observation,
  type ObservedVolume,
} from '../../../observe/facts/observation.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';

/** Reports the claims on a node that is being deleted. They remain, and keep their pods from starting elsewhere. */
export function deletedNodeClaimFindings(step: Step, load: ClusterLoad): readonly Finding[] {
  const { deletesNode: node = '' } = traitsOf(step);
  const warn = volumeWarningFactory(step.node ?? node, step.node ?? node);
  return [
    ...warn(
      'these volumes are on the machine that is removed',
      withPodNames(claimsOn(node, load), load),
      'Pods that use these volumes will wait for the removed machine. Restore the data, or delete the claims.',
    ),
    ...warn(
      LAST_REPLICA,
      lastReplicas(load, node, () => true),
      MORE_REPLICAS,
    ),
  ];
}

export function wipedClaimFindings(step: Step, load: ClusterLoad, observation: Observation): readonly Finding[] {
  const name = step.node ?? '';
  const node = registeredNode(name, observation)?.name;
  const isWiped = wipedPathMatcher(step, nodeIn(observation, name)?.facts);
  const pathOf = (claim: string): string | undefined => load.claimPaths?.get(claim);
  const claims = claimsOn(node, load);
  const wiped = claims.filter((claim) => pathOf(claim) !== undefined && isWiped(pathOf(claim) ?? ''));
  // A CSI driver does not report a volume's path.
  const unknown = claims.filter((claim) => pathOf(claim) === undefined);
  const hint = 'Copy the data first if you need it. The claims stay bound.';
  const warn = volumeWarningFactory(name, name);
  return [
    ...warn('the data of these claims is wiped', withPodNames(wiped, load), hint),
    ...warn('the data of these claims is on one of its disks, and may be wiped', withPodNames(unknown, load), hint),
    ...warn(LAST_REPLICA, lastReplicas(load, node, isWiped), MORE_REPLICAS),
  ];
}

const LAST_REPLICA = 'these Longhorn volumes lose their last complete replica';
const MORE_REPLICAS = 'Give these volumes a replica on another node first, or back them up.';

function lastReplicas(
  { replicated = [] }: ClusterLoad,
  node: string | undefined,
  isLost: (path: string) => boolean,
): readonly string[] {
  return replicated
    .filter(({ replicas }) => replicas.length > 0 && replicas.every((one) => one.node === node && isLost(one.path)))
    .map(({ name }) => name);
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
            ...optional('node', node),
          },
        ];
}

/** Returns a predicate that is true if the step wipes a given directory or device on the node. */
function wipedPathMatcher(step: Step, facts: NodeFacts | undefined): (path: string) => boolean {
  const volumes = (facts && valueOf(facts.volumes)) ?? [];
  const { volumes: ids = [], disks = [] } = traitsOf(step).wipes ?? {};
  const devices = ((facts && valueOf(facts.disks)) ?? [])
    .filter(({ devPath }) => disks.includes(devPath))
    .flatMap(({ devPath, symlinks = [] }) => [devPath, ...symlinks]);
  return (path) => {
    // A disk, or a partition of it: sdb1, nvme0n1p1, …-part1.
    const isOn = (device: string): boolean =>
      path.startsWith(device) &&
      (/\d$/.test(device) ? /^((p|-part)\d+)?$/ : /^((-part)?\d+)?$/).test(path.slice(device.length));
    const volume = volumeAt(path, volumes);
    return (
      devices.some(isOn) || (volume !== undefined && (ids.includes(volume.id) || disks.includes(volume.disk ?? '')))
    );
  };
}

/** The volume with the closest mount point above `path`. Other writable paths, such as /opt, are overlays on EPHEMERAL. */
function volumeAt(path: string, volumes: readonly ObservedVolume[]): ObservedVolume | undefined {
  if (path.startsWith('/dev/'))
    return volumes.find(({ id, location }) => path === location || path === `/dev/disk/by-partlabel/${id}`);
  const [nearest] = volumes
    .filter(
      ({ disk, mountedAt }) => disk !== undefined && mountedAt !== undefined && `${path}/`.startsWith(`${mountedAt}/`),
    )
    .toSorted((one, other) => (other.mountedAt?.length ?? 0) - (one.mountedAt?.length ?? 0));
  return nearest ?? volumes.find(({ id }) => id === 'EPHEMERAL');
}

function withPodNames(claims: readonly string[], { pods }: ClusterLoad): readonly string[] {
  return claims.map((claim) => {
    const users = pods.filter((pod) => pod.claims.some((name) => `${pod.namespace}/${name}` === claim)).map(podName);
    return users.length === 0 ? claim : `${claim} (of ${users.join(', ')})`;
  });
}
