import { joinWithAnd } from '../../../base/node-names.ts';
import type { NodeEvidence } from '../../evidence.ts';
import type { With } from '../../needs.ts';
import { conditional, deleteCommand, type Remedy } from '../../remedy.ts';
import { defineRule, type Detection } from '../../rule.ts';
import { confinedTo, isUp } from '../../search.ts';
import { deadMountsOf, silentServersOf, type DeadMount } from '../../vitals/dead-volumes.ts';
import { serverOf } from '../../vitals/mount-table.ts';
import type { AffectedPod } from '../../vitals/vitals.ts';

type Seen = With<'claimedVolumes' | 'affectedPods'>;

interface DeadVolume extends Omit<DeadMount, 'mount'> {
  /** `PVC default/db` */
  readonly title: string;
  /** Undefined if Kubernetes does not know the pod, or cannot be read. */
  readonly pod: AffectedPod | undefined;
}

export const networkVolumeDead = defineRule({
  id: 'network-volume-dead',
  component: 'workloads',
  severity: 'warning',
  reads: ['vitals'],
  vitals: ['kernel', 'mounts'],
  uses: ['claimedVolumes', 'affectedPods'],
  title: 'A network volume is dead or read-only under a running pod',
  why: 'Its server, or the network to it, failed for longer than the timeout. The pod still counts as running, but it cannot write.',
  remedy: remedyFor([], false),
  texts: {
    assumed: [
      'nfs: server … not responding',
      'session recovery timed out',
      'detected conn error',
      'rbd: … result -108',
    ],
  },
  find: (evidence) =>
    evidence.nodes.filter(isUp).flatMap((node) => {
      const all = [...mountedVolumes(node, evidence), ...unlistedVolumes(node, evidence), ...unnamedVolumes(node)];

      // The volume of a pod that is stopping may be detached already.
      const inUse = all.filter(({ pod }) => pod?.isActive !== false);

      return [...Map.groupBy(inUse, ({ title }) => title)].map(([title, uses]) =>
        detectionOf(title, uses, node, evidence),
      );
    }),
});

function mountedVolumes(node: NodeEvidence, { at, claimedVolumes, affectedPods }: Seen): readonly DeadVolume[] {
  return deadMountsOf(node, at).map(({ mount: { of }, ...fault }) => {
    const claim = claimedVolumes[of?.volume ?? '']?.claim;
    const title = claim === undefined ? `volume ${of?.volume}` : `PVC ${claim}`;

    return { ...fault, title, pod: affectedPods.find(({ uid }) => uid === of?.podUid) };
  });
}

/** While a mount hangs, only `os:admin` can list the node's mounts. The PersistentVolumes then say who uses the server. */
function unlistedVolumes(node: NodeEvidence, { claimedVolumes, affectedPods }: Seen): readonly DeadVolume[] {
  const { hasHungMount, mounts = [] } = node.vitals ?? {};
  if (hasHungMount !== true) return [];

  const unlisted = [...silentServersOf(node)].filter(
    ([server]) => !mounts.some(({ source }) => serverOf(source) === server),
  );

  return unlisted.flatMap(([server, since]): readonly DeadVolume[] => {
    const fault = { state: `hangs because its server ${server} is not responding`, mayRecover: true, since };
    const claims = Object.values(claimedVolumes).flatMap(({ claim, nfsServer }) => (nfsServer === server ? claim : []));
    const uses = affectedPods
      .filter((pod) => pod.node === node.name)
      .flatMap((pod) =>
        pod.claims.filter((claim) => claims.includes(claim)).map((claim) => ({ ...fault, title: `PVC ${claim}`, pod })),
      );

    return uses.length > 0 ? uses : [{ ...fault, title: `NFS volume from ${server}`, pod: undefined }];
  });
}

/** Ichor knows the kernel's words only for a silent NFS server. If an SMB or CephFS mount hangs beside others, it can only list the servers. */
function unnamedVolumes(node: NodeEvidence): readonly DeadVolume[] {
  const { hasHungMount, mounts = [] } = node.vitals ?? {};
  const servers = [...new Set(mounts.flatMap(({ source }) => serverOf(source) ?? []))].toSorted();
  if (hasHungMount !== true || servers.length < 2 || silentServersOf(node).size > 0) return [];

  const title = `volume from one of the servers ${joinWithAnd(servers)}`;

  return [{ title, state: 'hangs', mayRecover: true, pod: undefined }];
}

function detectionOf(title: string, uses: readonly DeadVolume[], node: NodeEvidence, { sources }: Seen): Detection {
  const { state = '', mayRecover = false, since } = uses[0] ?? {};
  const pods = uses.flatMap(({ pod }) => pod?.name ?? []);

  return {
    node: node.name,
    subject: title,
    message: `The ${title} ${state}`,
    evidence: [pods.length === 0 ? 'a pod has mounted it' : `it is mounted by the pod ${joinWithAnd(pods)}`],
    // Only the doctor calls it an error, so that it changes neither the exit code of `status` nor a run.
    severity: sources.includes('objects') ? 'error' : 'warning',
    remedy: remedyFor(pods, mayRecover),
    since,
    ...confinedTo(pods),
  };
}

function remedyFor(pods: readonly string[], mayRecover: boolean): Remedy {
  const [pod] = pods;

  return [
    'Make sure that the storage server runs, and that NODE can reach it. ',
    mayRecover ? 'If the volume does not recover automatically, mount' : 'Then mount',
    mayRecover ? ' it' : ' the volume',
    ' again by stopping every pod that uses it, for example with ',
    pod === undefined ? conditional('kubectl -n NAMESPACE delete pod/POD') : deleteCommand(`Pod ${pod}`),
    '. If the new pod gets the same mount, scale its workload to zero until the volume has detached.',
  ];
}
