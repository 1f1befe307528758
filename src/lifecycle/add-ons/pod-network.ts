/** The test of a CNI: a ready agent does not prove that tunnels and firewalls pass traffic. */
import { sleep } from '../../base/system.ts';
import { faultsText, probeFaults } from '../../health/pod-probe/comparison.ts';
import { runProbe } from '../../health/pod-probe/probe.ts';
import type { ProofOutcome } from '../../kubernetes/addons/proof.ts';
import { probeSetting } from '../core/step/probe-setting.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { recordOlderFaults } from '../core/precautions/probe-failures.ts';

/** A new node's routes take a while to reach the others, so only a second failure counts. */
const PAUSE_MS = 20_000;

export async function testPodNetwork(context: StepContext, nodes: readonly string[]): Promise<ProofOutcome> {
  const first = await probeOnce(context, nodes);
  if (first.kind === 'proved') return first;
  await sleep(context.clock, PAUSE_MS, context.signal);
  return first.kind === 'failed' ? probeOnce(context, nodes, { isLast: true }) : first;
}

async function probeOnce(
  context: StepContext,
  nodes: readonly string[],
  { isLast = false } = {},
): Promise<ProofOutcome> {
  const setting = probeSetting(context);
  if (setting === undefined) return { kind: 'waiting', waitingFor: 'the Kubernetes API to answer' };

  const results = await runProbe({ ...setting, nodes, isOnlyForPods: true });
  const faults = probeFaults([], results);
  if (isLast) await recordOlderFaults(faults, context);
  if (faults.length > 0) return { kind: 'failed', why: faultsText(faults) };

  const notRun = results.find((result) => result.kind !== 'tested');
  if (notRun === undefined) return { kind: 'proved' };

  return { kind: 'waiting', waitingFor: `a test pod to run on ${notRun.node} (${notRun.why})` };
}
