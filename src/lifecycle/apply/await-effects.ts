/** Talos' controllers need a few seconds after a config change or boot. A run waits for them before it reports a setting as not in effect. */
import { monotonic, sleep } from '../../base/system.ts';
import { EFFECT_FACTS, notInEffectOn } from '../config/index.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { Run } from '../core/runner/operation.ts';

const TIMEOUT_MS = 30_000;
const PAUSE_MS = 2_000;

/** The run's last plan, without the settings that have taken effect since it was made. */
export async function awaitEffects({ parts, plan, progress, signal }: Run): Promise<Plan> {
  let ineffectiveSettings = plan.differences.filter(({ isNotInEffect }) => isNotInEffect);
  if (ineffectiveSettings.length === 0 || progress.outcomes.length === 0) return plan;

  const deadline = monotonic(parts.clock) + TIMEOUT_MS;
  while (ineffectiveSettings.length > 0 && monotonic(parts.clock) < deadline) {
    await sleep(parts.clock, PAUSE_MS, signal);
    const before = ineffectiveSettings;
    const request = { nodes: before.map(({ node }) => node), facts: EFFECT_FACTS, kubernetes: true };
    ineffectiveSettings = (await parts.observer.observe(request, signal)).nodes.flatMap((seen) =>
      EFFECT_FACTS.every((name) => seen.facts[name]?.kind === 'read')
        ? notInEffectOn(seen)
        : before.filter(({ node }) => node === seen.node),
    );
  }

  return {
    ...plan,
    differences: [...plan.differences.filter(({ isNotInEffect }) => !isNotInEffect), ...ineffectiveSettings],
  };
}
