/** A watcher that dies with the only control plane never sees a failed boot. Its successor must, or it would upgrade again and again. */
import { traitsOf, type Plan } from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf, type Observation } from '../../observe/facts/observation.ts';

export interface NodeBoot {
  readonly node: string;
  readonly bootId: string;
  readonly talos: string;
}

/** The present boot of the only control plane, if this unattended plan upgrades it. */
export function bootBeforeUpgrade({ steps }: Plan, observation: Observation): NodeBoot | undefined {
  const node = steps.find((step) => traitsOf(step).isAllowedOutage)?.node;
  return node === undefined ? undefined : bootOf(node, observation);
}

/** Describes a node that has rebooted since `before`, and still needs the same upgrade. */
export function whyUpgradeFailed(
  before: NodeBoot,
  { steps, held = [] }: Plan,
  observation: Observation,
): string | undefined {
  const now = bootOf(before.node, observation);
  if (now === undefined || now.bootId === before.bootId || now.talos !== before.talos) return undefined;
  const planned = [...steps, ...held.map(({ step }) => step)];
  if (!planned.some((step) => traitsOf(step).upgrades === 'control-plane')) return undefined;
  return `${now.node} rebooted during its upgrade, and came back with its old image of ${now.talos}`;
}

function bootOf(node: string, observation: Observation): NodeBoot | undefined {
  const facts = nodeIn(observation, node)?.facts;
  const bootId = facts && valueOf(facts.bootId);
  const talos = facts && valueOf(facts.talos);
  return bootId === undefined || talos === undefined ? undefined : { node, bootId, talos };
}
