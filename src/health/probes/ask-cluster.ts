/** Runs one cluster probe. A missing object counts as waiting, since it may yet be installed. */
import { messageOf } from '../../base/errors.ts';
import { describeProbe, type ClusterProbe } from '../../catalog/probes/probe.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import { isTrue, type KubernetesPod, type KubernetesSession, type LonghornNode } from '../../kubernetes/port.ts';
import type { HealthInput } from '../check.ts';
import { fails, holds, waits, unreadInKubernetes, type ProbeAnswer } from '../../observe/probes/answer.ts';
import { counted } from '../../base/plural.ts';

export async function askCluster(probe: ClusterProbe, input: HealthInput): Promise<ProbeAnswer> {
  const { kubernetes, signal } = input;
  if (kubernetes.kind === 'closed') return fails(`${describeProbe(probe)}: could not be checked: ${kubernetes.why}`);

  try {
    return await askClusterProbe(probe, kubernetes.session, signal);
  } catch (reason) {
    signal.throwIfAborted();
    return unreadInKubernetes(`${describeProbe(probe)}: could not be checked: ${messageOf(reason)}`);
  }
}

/** Rejects if the request fails. */
export async function askClusterProbe(
  probe: ClusterProbe,
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<ProbeAnswer> {
  switch (probe.kind) {
    case 'runtime-class': {
      const found = (await session.runtimeClasses({ signal })).find(({ handler }) => handler === probe.handler);
      return found === undefined
        ? waits(`no RuntimeClass has the handler ${probe.handler}`)
        : holds(`RuntimeClass ${found.name} has the handler ${probe.handler}`);
    }
    case 'storage-class': {
      const found = (await session.storageClasses({ signal })).find(
        ({ provisioner }) => provisioner === probe.provisioner,
      );
      return found === undefined
        ? waits(`no StorageClass has the provisioner ${probe.provisioner}`)
        : holds(`StorageClass ${found.name} has the provisioner ${probe.provisioner}`);
    }
    case 'longhorn-disks':
      return judgeLonghorn(await session.longhornNodes({ signal }));
    case 'pods':
      return askPods(probe, session, signal);
  }
}

/** The pods may be in any namespace. Those in the usual one count first. */
async function askPods(
  { namespace: usual, selector, chartSelector }: Extract<ClusterProbe, { readonly kind: 'pods' }>,
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<ProbeAnswer> {
  for (const labelSelector of chartSelector === undefined ? [selector] : [selector, chartSelector]) {
    const labelled = (namespace: string): Promise<readonly KubernetesPod[]> =>
      session.pods({ namespace, labelSelector }, { signal });
    let namespace = usual;
    let pods = await labelled(usual);

    if (pods.length === 0) {
      const [other] = await listKind(session.objects, PODS, { signal }, { labelSelector });
      if (other?.metadata.namespace === undefined) continue;
      [namespace, pods] = [other.metadata.namespace, await labelled(other.metadata.namespace)];
    }

    const ready = pods.filter(({ conditions }) => isTrue(conditions, 'Ready')).length;
    const text = `${ready} of ${pods.length} pods matching ${labelSelector} in ${namespace} are Ready`;
    return ready > 0 && ready === pods.length ? holds(text) : waits(text);
  }
  return waits(`there are no pods ${selector} in any namespace`);
}

/** A removed node never becomes Ready again, and has a rule of its own. */
function judgeLonghorn(all: readonly LonghornNode[]): ProbeAnswer {
  const nodes = all.filter(({ conditions }) => conditions.every(({ reason }) => reason !== 'KubernetesNodeGone'));
  if (nodes.length === 0) return waits('Longhorn has no nodes yet');

  for (const { name, conditions, disks } of nodes) {
    const notReady = conditions.find(({ type, status }) => type === 'Ready' && status !== 'True');
    if (notReady !== undefined) return waits(`Longhorn does not use ${name}: ${notReady.message || notReady.reason}`);

    const broken = disks
      .flatMap((disk) => disk.conditions)
      .find(({ type, status }) => type === 'Ready' && status !== 'True');
    if (broken?.message) return waits(`Longhorn cannot use a disk of ${name}: "${broken.message.trim()}"`);

    const full = disks.find((disk) => !isTrue(disk.conditions, 'Schedulable'));
    const why = full?.conditions.find(({ type }) => type === 'Schedulable')?.message.trim();
    if (full !== undefined)
      return waits(`Longhorn does not schedule volumes on ${full.path} of ${name}${why ? `: "${why}"` : ''}`);
  }

  const disks = nodes.flatMap((node) => node.disks).length;
  return disks === 0
    ? waits('Longhorn has no disk on any node')
    : holds(`Longhorn can use ${counted(disks, 'disk')} of ${counted(nodes.length, 'node')}`);
}
