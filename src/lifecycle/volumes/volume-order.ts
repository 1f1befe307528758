/** A node is not rebooted while Talos creates a volume, and a volume's deadline does not run during a reboot. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { Draft } from '../core/step/draft.ts';
import type { Step } from '../core/step/step.ts';
import { volumeReady } from './steps/volume-ready.ts';
import { ancestorsOf } from '../core/plan/disruption-order.ts';

/** Orders volume steps around a node's reboot: new volumes before it, and stuck volumes after it, since the reboot may fix them. */
export function volumesAroundReboots({ steps, input }: Draft): readonly Step[] {
  const reboots = steps.filter(({ impact }) => impact === 'reboot' || impact === 'upgrade');
  let ordered: readonly Step[] = steps;
  for (const ready of volumeReady.among(steps)) {
    const facts = nodeIn(input.observation, ready.node)?.facts;
    const phase = (facts && valueOf(facts.volumes))?.find(({ id }) => id === ready.args.volume)?.phase ?? '';
    const isStuck = ['failed', 'missing', 'waiting', 'ready'].includes(phase);
    for (const reboot of reboots.filter(({ node }) => node === ready.node))
      ordered = isStuck ? withOrder(ordered, reboot.id, ready.id) : withOrder(ordered, ready.id, reboot.id);
  }
  return ordered;
}

/** Makes `second` wait for `first`, unless the two are already ordered either way. */
function withOrder(steps: readonly Step[], first: string, second: string): readonly Step[] {
  const ancestors = ancestorsOf(steps);
  if (ancestors.get(first)?.has(second) === true || ancestors.get(second)?.has(first) === true) return steps;
  return steps.map((step) => (step.id === second ? { ...step, waitsFor: [...step.waitsFor, first] } : step));
}
