/** Plans and runs only the add-on steps of a cluster file, so that one suite can run on the simulator and on a Kubernetes without Talos. */
import { AddonInstaller } from '../../src/addons/installer.ts';
import type { AddonSources } from '../../src/addons/sources.ts';
import { simulatedAddons } from '../../src/app/runs/addon-sources.ts';
import { sleep, type Clock } from '../../src/base/system.ts';
import type { KubernetesSession } from '../../src/kubernetes/port.ts';
import type { Draft } from '../../src/lifecycle/core/step/draft.ts';
import { planAddons } from '../../src/lifecycle/add-ons/plan-addons.ts';
import { planAddonRemovals } from '../../src/lifecycle/add-ons/steps/remove-addon.ts';
import { kindOf, outcomeOf } from '../../src/lifecycle/core/step/step-kind.ts';
import { read, type Observation } from '../../src/observe/facts/observation.ts';
import { createDigest } from '../../src/observe/machine-config/digest.ts';
import { readPlatform } from '../../src/observe/observer/platform.ts';
import type { Cluster } from '../../src/spec/model.ts';

export interface AddonBench {
  readonly session: KubernetesSession;
  readonly clock: Clock;
  readonly sources: Partial<AddonSources>;
  readonly pauseMs: number;
}

export const testDigest = createDigest('add-ons');

/** Add-on steps use only a few fields of their inputs. */
const partial = (fields: object) => Object.assign(Object.create(null), fields);

export function addonOperator(
  { session, clock, sources, pauseMs }: AddonBench,
  cluster: Cluster,
  words: readonly string[] = [],
) {
  const confirmed = new Set(words);
  const addons = new AddonInstaller({ ...simulatedAddons, ...sources }, clock, testDigest);
  const parts = {
    cluster,
    addons,
    confirmed,
    digest: testDigest,
    isAdopted: (name: string) => confirmed.has(`adopt:addon/${name}`),
  };

  // No machine has a Talos API that could pull an image.
  const withoutTalos = { cluster: { ...cluster, nodes: [] } };
  const never = new AbortController().signal;
  const platform = (isForPlan = false) => readPlatform(parts, session, isForPlan, never);
  const observe = async (isForPlan = false): Promise<Observation> =>
    partial({
      nodes: [],
      kubernetes: read({ nodes: [{ name: 'w-1', ready: true }] }, 'test'),
      platform: read(await platform(isForPlan), 'test'),
    });

  async function plan() {
    const draft: Draft = partial({ input: { ...parts, observation: await observe(true) }, steps: [], consents: [] });
    const findings = [...planAddonRemovals(draft), ...planAddons(draft)].filter(
      ({ rule }) => rule !== 'leftover-addon',
    );
    const steps = draft.steps.filter(({ kind }) => kind !== 'try-addon');
    const lines = [
      ...steps.flatMap((step) => [kindOf(step).describe(step), ...(outcomeOf(step).settings ?? [])]),
      ...findings.map(({ rule, message }) => `${rule}: ${message}`),
    ];

    return { steps, lines };
  }

  /** Runs at most `count` steps, and returns the lines of the plan. */
  async function apply({ count = Infinity, signal = never } = {}): Promise<readonly string[]> {
    const { steps, lines } = await plan();
    for (const step of steps.slice(0, count))
      for (let looks = 0, calls = 0; ; looks += 1) {
        const observation = await observe();
        const judgement = kindOf(step).judge(step, observation);
        if (judgement.kind === 'done') break;
        if (judgement.kind !== 'pending' || looks > 1_000 || (judgement.isDue && calls > 0))
          throw new Error(`${step.id} does not end: ${JSON.stringify([judgement, observation.platform])}`);

        const context = partial({
          ...parts,
          ...withoutTalos,
          observation,
          signal,
          kubernetes: () => session,
          report: () => undefined,
        });
        const outcome = judgement.isDue && (await kindOf(step).action?.run(step, context));
        if (outcome?.kind === 'accepted') calls += 1;
        else await sleep(clock, pauseMs, signal);
      }

    return lines;
  }

  return { platform, apply, plan: async () => (await plan()).lines };
}
