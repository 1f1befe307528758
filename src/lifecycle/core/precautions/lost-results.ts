/** Compares what works after a change with what worked before it, and says which losses the change can have caused. Pure. */
import { nodeNames, groupBy } from '../../../base/node-names.ts';
import { conditionLabel } from '../../../health/condition-labels.ts';
import { faultsText, isTrafficTest, type ProbeFault } from '../../../health/pod-probe/comparison.ts';
import { resultKey, type HealthResult } from '../../../health/results.ts';
import type { ProbeTries } from '../step/step-context.ts';
import type { Texts } from '../step/step.ts';
import { GRACE_MS } from '../step/revert-method.ts';

/** Proxies, CNI agents and CoreDNS may take this long to recover from a sound change. */
export const TRAFFIC_GRACE_MS = 3 * 60_000;

/** A registry that refuses a login has answered, and a longer wait does not change its answer. This allows for a restart of containerd. */
const REFUSAL_GRACE_MS = 20_000;
const REFUSED_LOGIN = /\b401 Unauthorized|\b403 Forbidden/;

/** Something that worked before the change, and has now failed. */
export type Loss = { readonly key: string; readonly graceMs: number; readonly isRefused?: true } & (
  | { readonly kind: 'test'; readonly fault: ProbeFault }
  | { readonly kind: 'check'; readonly result: NotGood }
);

export type NotGood = Exclude<HealthResult, { readonly state: 'good' }>;

export function lossOfTest(fault: ProbeFault): Loss {
  const { test, node, why = '' } = fault;
  const key = `${test} ${node}`;
  if (isTrafficTest(test)) return { kind: 'test', fault, key, graceMs: TRAFFIC_GRACE_MS };

  const isRefused = test.startsWith('pull:') && REFUSED_LOGIN.test(why);

  return { kind: 'test', fault, key, graceMs: GRACE_MS, isRefused: isRefused || undefined };
}

export function lossOfCheck(result: NotGood): Loss {
  return { kind: 'check', result, key: resultKey(result), graceMs: GRACE_MS };
}

/** The results that were good and no longer are. One that has no successor belongs to something that is gone. */
export function regressions(before: readonly HealthResult[], now: readonly HealthResult[]): readonly NotGood[] {
  const good = new Set(before.filter(({ state }) => state === 'good').map(resultKey));
  return now.flatMap((result) => (result.state !== 'good' && good.has(resultKey(result)) ? result : []));
}

/** Counts a try that began at `startedAt`. A loss that it does not show has to fail for its whole grace period anew. */
export function withTry(tries: ProbeTries | undefined, losses: readonly Loss[], startedAt: number): ProbeTries {
  const faults = losses.map(({ key, isRefused }) => {
    const { since = startedAt, count = 0, refusedSince = startedAt, refusals = 0 } = tries?.faults.get(key) ?? {};
    return [key, { since, count: count + 1, ...(isRefused && { refusedSince, refusals: refusals + 1 }) }] as const;
  });

  return { since: tries?.since ?? startedAt, count: (tries?.count ?? 0) + 1, faults: new Map(faults) };
}

/** The losses that were seen in at least two tries, throughout their grace period. A refused login has a short one of its own. */
export function lastingLosses(losses: readonly Loss[], { faults }: ProbeTries, now: number): readonly Loss[] {
  return losses.filter(({ key, graceMs }) => {
    const { since = now, count = 0, refusedSince = now, refusals = 0 } = faults.get(key) ?? {};
    return (count > 1 && now - since >= graceMs) || (refusals > 1 && now - refusedSince >= REFUSAL_GRACE_MS);
  });
}

/** When the first of these losses will have lasted its grace period. Infinity if none is counted. */
export function graceEnd(losses: readonly Loss[], { faults }: ProbeTries): number {
  return Math.min(...losses.map(({ key, graceMs }) => (faults.get(key)?.since ?? Infinity) + graceMs));
}

export interface Suspects {
  /** The changed nodes, by their names in the cluster file and in Kubernetes. */
  readonly changed: Texts;
  /** A node that the run has not changed has failed too, which may explain what the whole cluster shows. */
  readonly hasOtherFault: boolean;
}

/** A node that does not answer may as well have lost its power, and could not take its former config anyway. */
export function mayComeOfChange(loss: Loss, { changed, hasOtherFault }: Suspects): boolean {
  if (loss.kind === 'check') {
    const { id, node } = loss.result;
    return node === undefined ? !hasOtherFault : id !== 'talos-api' && changed.includes(node);
  }

  const { node, test } = loss.fault;
  if (test === 'schedule') return !hasOtherFault;

  const ends = isTrafficTest(test) ? [node, test.split(':')[1]] : [node];
  return ends.some((name) => changed.includes(name ?? '')) && !(hasOtherFault && isTrafficTest(test));
}

export function lossesText(losses: readonly Loss[]): string {
  const faults = losses.flatMap((loss) => (loss.kind === 'test' ? loss.fault : []));
  const results = losses.flatMap((loss) => (loss.kind === 'check' ? loss.result : []));

  return [faultsText(faults), resultsText(results)].filter(Boolean).join('; ');
}

const MAX_RESULTS = 2;

export function resultsText(results: readonly NotGood[]): string {
  return [...groupBy(results, ({ id }) => id).values()]
    .slice(0, MAX_RESULTS)
    .map((alike) => {
      const [{ id, why }] = alike;
      const nodes = nodeNames(alike.flatMap(({ node }) => node ?? []));
      return [nodes, id === 'no-diagnostics' ? '' : conditionLabel({ name: id, title: id }), why]
        .filter(Boolean)
        .join(': ');
    })
    .join('; ');
}
