/** Takes one reading for a probe step: the pod test, and beside it the health checks that a change can fail. */
import { nodeNames } from '../../../base/node-names.ts';
import { sleep } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { faultsText, type ProbeFault } from '../../../health/pod-probe/comparison.ts';
import { runProbe, type Probe } from '../../../health/pod-probe/probe.ts';
import { COMPARED_CHECKS, type HealthResult } from '../../../health/results.ts';
import { probeSetting, readyNodes } from '../step/probe-setting.ts';
import type { StepContext } from '../step/step-context.ts';
import type { Texts } from '../step/step.ts';

export const SUBJECT = 'pod traffic, Services and DNS';

/** Tests from every Ready node, or from those of the `sample`. The result is empty if there is none, or the API does not answer. */
export async function testPods(
  context: StepContext,
  { sample, ...options }: Pick<Probe, 'pulls' | 'stuckMs'> & { readonly sample?: Texts } = {},
  omitted: Texts = [],
): Promise<readonly ProbeResult[]> {
  const setting = probeSetting(context);
  const nodes = readyNodes(context.observation).flatMap(({ name, machine }) =>
    omitted.includes(machine) || sample?.includes(name) === false ? [] : name,
  );

  return setting === undefined || nodes.length === 0 ? [] : runProbe({ ...setting, ...options, nodes });
}

export async function readChecks({ readResults, observation, signal }: StepContext): Promise<readonly HealthResult[]> {
  return (await readResults?.(COMPARED_CHECKS, observation, signal)) ?? [];
}

const BREAK_PAUSE_MS = 1_000;

/** Runs `task` while it watches the changed nodes. A component that breaks meanwhile ends the task, and its error is thrown. */
export async function unlessBroken<T>(context: StepContext, task: (context: StepContext) => Promise<T>): Promise<T> {
  const { round, clock } = context;
  if (round === undefined) return task(context);

  const end = new AbortController();
  const signal = AbortSignal.any([context.signal, end.signal]);
  const watch = async (): Promise<void> => {
    for (;;) {
      const broke = await round.findBreak(signal);
      if (broke !== undefined) return end.abort(broke);
      await sleep(clock, BREAK_PAUSE_MS, signal);
    }
  };
  const watching = watch().catch(() => undefined);

  try {
    const result = await task({ ...context, signal });
    signal.throwIfAborted();
    return result;
  } catch (reason) {
    throw signal.aborted ? signal.reason : reason;
  } finally {
    end.abort();
    await watching;
  }
}

export function testedNodes(results: readonly ProbeResult[]): readonly string[] {
  return results.flatMap(({ kind, node }) => (kind === 'tested' ? node : []));
}

export function isClean(results: readonly ProbeResult[], faults: readonly ProbeFault[]): boolean {
  return faults.length === 0 && results.length > 0 && testedNodes(results).length === results.length;
}

export function summariseResults(results: readonly ProbeResult[], faults: readonly ProbeFault[]): string {
  if (results.length === 0) return `${SUBJECT} were not checked: Kubernetes does not answer, or has no Ready node`;

  const tested = testedNodes(results);
  const others = results.flatMap((result) =>
    result.kind === 'tested' || faults.some(({ node }) => node === result.node) ? [] : result,
  );
  const parts: string[] = [];
  if (faults.length > 0) parts.push(faultsText(faults));
  else if (tested.length > 0) parts.push(`${SUBJECT} work on ${nodeNames(tested)}`);
  if (others[0] !== undefined)
    parts.push(`${SUBJECT} were not checked on ${nodeNames(others.map(({ node }) => node))}: ${others[0].why}`);

  return parts.join('; ');
}
