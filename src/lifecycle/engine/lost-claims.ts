/** PersistentVolumeClaims whose data goes with a step: Talos knows a volume or a disk, and only Kubernetes knows whose data is on it. */
import { podName } from '../../kubernetes/drain/pods.ts';
import { claimsOn, type ClusterLoad } from '../../kubernetes/drain/preview.ts';
import { optional } from '../../record.ts';
import type { Finding } from '../../spec/finding.ts';
import { registeredNode } from '../facts/kubernetes-nodes.ts';
import { nodeIn, valueOf, type Observation, type ObservedVolume } from '../facts/observation.ts';
import { textOf, textsOf, type Step } from '../steps/step.ts';

/** The claims stay, and keep their pods from starting anywhere else. */
export function claimsOfDeleted(step: Step, load: ClusterLoad): readonly Finding[] {
  const node = textOf(step, 'name');
  const claims = claimsOn(node, load);
  if (claims.length === 0) return [];
  return [
    {
      severity: 'warning',
      rule: 'volumes-lost',
      message: `${step.node ?? node}: volumes are on the machine that goes: ${withUsers(claims, load)}`,
      hint: 'Their pods wait for it. Restore the data, or delete the claims.',
      ...optional('node', step.node),
    },
  ];
}

export function claimsOfWiped(step: Step, load: ClusterLoad, observation: Observation): readonly Finding[] {
  const name = step.node ?? '';
  const facts = nodeIn(observation, name)?.facts;
  const volumes = (facts && valueOf(facts.volumes)) ?? [];
  const systemDisk = step.args['systemDisk'] === true ? facts && valueOf(facts.systemDisk)?.devPath : undefined;
  const disks = [...textsOf(step, 'disks'), ...(systemDisk === undefined ? [] : [systemDisk])];
  const ids = [...textsOf(step, 'volumes'), textOf(step, 'volume')];
  const claims = claimsOn(registeredNode(name, observation)?.name, load).filter((claim) => {
    const path = load.claimPaths?.get(claim);
    const volume = path === undefined ? undefined : volumeAt(path, volumes);
    return volume !== undefined && (ids.includes(volume.id) || disks.includes(volume.disk ?? ''));
  });
  if (claims.length === 0) return [];
  return [
    {
      severity: 'warning',
      rule: 'volumes-lost',
      message: `${name}: the data of these claims is wiped: ${withUsers(claims, load)}`,
      hint: 'Copy it first if you need it. The claims stay bound.',
      node: name,
    },
  ];
}

/** The volume that is mounted nearest above it. What else pods can write to, such as /opt, is an overlay on EPHEMERAL. */
function volumeAt(path: string, volumes: readonly ObservedVolume[]): ObservedVolume | undefined {
  if (path.startsWith('/dev/')) return volumes.find(({ location }) => location === path);
  const [nearest] = volumes
    .filter(
      ({ disk, mountedAt }) => disk !== undefined && mountedAt !== undefined && `${path}/`.startsWith(`${mountedAt}/`),
    )
    .toSorted((one, other) => (other.mountedAt?.length ?? 0) - (one.mountedAt?.length ?? 0));
  return nearest ?? volumes.find(({ id }) => id === 'EPHEMERAL');
}

function withUsers(claims: readonly string[], { pods }: ClusterLoad): string {
  const texts = claims.map((claim) => {
    const users = pods.filter((pod) => pod.claims.some((name) => `${pod.namespace}/${name}` === claim)).map(podName);
    return users.length === 0 ? claim : `${claim} (of ${users.join(', ')})`;
  });
  return texts.join('; ');
}
