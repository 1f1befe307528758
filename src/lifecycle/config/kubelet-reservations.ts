/** A kubelet that is to reserve more memory than its node has never starts (kubernetes pkg/kubelet/cm, `validateNodeAllocatable`). */
import { binarySize } from '../../base/byte-size.ts';
import { fieldsOf } from '../../base/record.ts';
import { quantity } from '../../kubernetes/drain/requests.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { configOf } from '../../render/configured.ts';
import type { EffectiveComponent } from '../../talos/effective/kubernetes.ts';
import { openNode } from '../core/step/change-node.ts';
import { sends, traitsOf, type Obstacle, type ObstacleContext } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';

const RESERVATIONS = [
  { field: 'systemReserved', flag: 'system-reserved', key: 'memory' },
  { field: 'kubeReserved', flag: 'kube-reserved', key: 'memory' },
  { field: 'evictionHard', flag: 'eviction-hard', key: 'memory.available' },
] as const;

export async function reservationObstacles(step: Step, context: ObstacleContext): Promise<readonly Obstacle[]> {
  const spec = context.cluster.nodes.find(({ name }) => name === step.node);
  if (spec === undefined || !configuresKubelet(step, context)) return [];

  const kubelet = configOf(context.cluster, spec)?.kubernetes.parts.kubelet;
  const reserved = kubelet === undefined ? [] : reservationsOf(kubelet);
  if (reserved.length === 0) return [];

  // The same run may give a VM more memory.
  const totalBytes = Math.max(Number(spec.proxmox?.memoryBytes ?? 0), await readMemory(spec.name, context));
  if (totalBytes === 0 || reserved.reduce((sum, { value }) => sum + quantity(value), 0) <= totalBytes) return [];

  const settings = reserved.map(({ name, value }) => `${value} in \`${name}\``).join(' and ');
  return [
    {
      message: `the kubelet of ${spec.name} cannot start: it would reserve ${settings}, but the node has only ${binarySize(totalBytes)} of memory`,
      hint: 'Correct the amount or its unit in the cluster file.',
    },
  ];
}

function configuresKubelet(step: Step, { observation }: ObstacleContext): boolean {
  const seen = nodeIn(observation, step.node ?? '');
  const differences = (seen && valueOf(seen.facts.config))?.differences ?? [];
  return (
    traitsOf(step).enrollsMachine === true ||
    differences.some((one) => sends(step, one) && one.effect?.services?.includes('kubelet'))
  );
}

/** An argument replaces the whole field. Percentages are left out. */
function reservationsOf({ args, config }: EffectiveComponent): readonly { name: string; value: string }[] {
  return RESERVATIONS.flatMap(({ field, flag, key }) => {
    const pairs = args[flag]?.flatMap((text) => text.split(',')).map((pair) => pair.trim().split(/[=<]/));
    const value = pairs === undefined ? fieldsOf(config[field])[key] : pairs.findLast(([name]) => name === key)?.[1];
    return typeof value === 'string' && quantity(value) > 0 ? { name: pairs === undefined ? field : flag, value } : [];
  });
}

/** Zero if the machine does not answer. */
async function readMemory(name: string, context: ObstacleContext): Promise<number> {
  const mode = nodeIn(context.observation, name)?.reached.kind;
  const node = mode === 'secure' || mode === 'maintenance' ? await openNode(name, context, mode) : undefined;
  return (await node?.session.memory(node.options))?.totalBytes ?? 0;
}
