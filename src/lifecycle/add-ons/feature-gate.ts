/**
 * Checks a feature's node prerequisites before its add-on is installed. A provisioner without its volume fills the system disk, and a device
 * plugin that starts before its driver finds nothing.
 */
import { IchorError } from '../../base/errors.ts';
import { needsKubernetes, type NodeProbe, type Probe } from '../../catalog/probes/probe.ts';
import { probesOfFeature } from '../../catalog/probes/capability-probes.ts';
import { askClusterProbe } from '../../health/probes/ask-cluster.ts';
import { askNode } from '../../observe/probes/ask-node.ts';
import { createNodeReader } from '../../observe/probes/node-reader.ts';
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { Cluster } from '../../spec/model.ts';
import { featuresOf } from '../../spec/node-features.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { MISSING_HARDWARE_HINT } from './missing-hardware.ts';

/** Describes a prerequisite of the feature that a node does not meet yet; undefined if all are met. Throws if the node lacks the hardware. */
export async function findUnmetPrerequisite(
  feature: string,
  { cluster, reach, signal, kubernetes }: Pick<StepContext, 'cluster' | 'reach' | 'signal' | 'kubernetes'>,
): Promise<string | undefined> {
  const registered = (await kubernetes?.()?.nodes({ signal })) ?? [];
  for (const spec of cluster.nodes) {
    const own = featuresOf(cluster, spec).find(({ definition }) => definition.name === feature);
    const probes = own === undefined ? [] : probesOfFeature(own.definition, own.use).filter(isNodePrerequisite);
    if (probes.length === 0) continue;

    const connection = await reach.reach(spec.name, 'quick', signal);
    if (connection.kind === 'closed' || connection.reached.kind !== 'secure') return `${spec.name} to answer`;

    const { address } = connection.reached;
    const node =
      registered.find(({ name }) => name === spec.name) ??
      registered.find(({ internalIps }) => internalIps.includes(address));
    const asked = {
      reader: createNodeReader(connection.session, signal),
      kubernetesNode: async () => node ?? 'the node is not registered in Kubernetes',
      configMap: async () => undefined,
    };
    const answers = await Promise.all(probes.map((probe) => askNode(probe, asked, signal)));
    const lasting = answers.find((answer) => answer.kind === 'fails' && answer.isLasting === true);
    if (lasting !== undefined)
      throw new IchorError('failed', `the feature ${feature} cannot work on ${spec.name}: ${lasting.text}`, {
        hint: MISSING_HARDWARE_HINT,
      });

    const missing = answers.find(({ kind }) => kind === 'fails' || kind === 'waits');
    if (missing !== undefined) return `${spec.name}: ${missing.text}`;
  }

  return undefined;
}

/** True if the feature's workloads already run, whoever installed them. Objects from the machine config do not count. */
export async function runsAlready(
  feature: string,
  cluster: Cluster,
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<boolean> {
  const [use] = cluster.nodes.flatMap((spec) =>
    featuresOf(cluster, spec).filter(({ definition }) => definition.name === feature),
  );
  const probes = use === undefined ? [] : probesOfFeature(use.definition, use.use);
  const pods = probes.filter((probe) => probe.kind === 'pods');
  if (pods.length === 0) return (await areDevicesAllocatable(probes, session, signal)) === true;

  const answers = await Promise.all(pods.map((probe) => askClusterProbe(probe, session, signal)));
  return answers.every(({ kind }) => kind === 'holds');
}

/** True if each device is allocatable on some node, which proves that a plugin runs. Undefined if the feature has no devices. */
async function areDevicesAllocatable(
  probes: readonly Probe[],
  session: KubernetesSession,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const devices = probes.flatMap((probe) => (probe.kind === 'allocatable' ? [probe.resource] : []));
  if (devices.length === 0) return undefined;
  const nodes = await session.nodes({ signal });
  return devices.every((device) => nodes.some(({ allocatable }) => (allocatable[device] ?? '0') !== '0'));
}

function isNodePrerequisite(probe: Probe): probe is NodeProbe {
  // Labels from the machine config exist before the add-on does; the add-on sets the other labels.
  if (probe.kind === 'node-label') return probe.setBy !== undefined;
  return !needsKubernetes(probe) && probe.kind !== 'unseen' && probe.kind !== 'gate';
}
