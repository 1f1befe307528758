/** Runs the pod probe before and after a change. Only what worked before and fails afterwards fails the run. */
import { IchorError } from '../../../base/errors.ts';
import { nodeNames } from '../../../base/node-names.ts';
import { monotonic, sleep } from '../../../base/system.ts';
import type { ProbeResult } from '../../../health/object-evidence.ts';
import { faultsText, probeFaults, type ProbeFault } from '../../../health/pod-probe/comparison.ts';
import { runProbe } from '../../../health/pod-probe/probe.ts';
import { NO_OUTCOME } from '../step/outcome.ts';
import { probeSetting, readyNodes } from '../step/probe-setting.ts';
import type { ActionOutcome, ProbeMemory, StepContext } from '../step/step-context.ts';
import { defineStep, done, due } from '../step/step-kind.ts';
import type { ClusterStep } from '../step/step.ts';

type ProbeStep = ClusterStep<{ when: 'before' | 'after'; mustPass?: true }>;

const SUBJECT = 'pod traffic, Services and DNS';
/** How long proxies, CNI agents and CoreDNS may take to recover from the change. */
const PATIENCE_MS = 3 * 60_000;
const PAUSE_MS = 15_000;

export const probePods = defineStep<ProbeStep>({
  kind: 'probe-pods',
  scope: 'all',
  reads: ['stage', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 20 * 60_000,
  traits: ({ args }) => ({ isPrecaution: true, judgesResult: args.when === 'after' }),
  describe: ({ args }) => `test ${SUBJECT} ${args.when} the change`,
  outcome: ({ args }) => (args.when === 'after' ? { does: ['test Services and DNS'] } : NO_OUTCOME),
  judge: (step, _observation, _before, accepted = 0) => (accepted > 0 ? done : due)(step.waitingFor),
  action: {
    run: ({ args }, context) =>
      args.when === 'before'
        ? probeBefore(context, context.probes ?? {})
        : probeAfter(context, context.probes ?? {}, args.mustPass),
  },
});

/** Never stops the run, which may be the repair. */
async function probeBefore(context: StepContext, memory: ProbeMemory): Promise<ActionOutcome> {
  const results = memory.inherited ?? (await probe(context));
  memory.baseline = results;
  memory.isDue = true;
  if (memory.inherited !== undefined) return { kind: 'accepted', evidence: 'the test of the unfinished run counts' };
  await memory.keep?.(results);
  return { kind: 'accepted', evidence: summaryOf(results, probeFaults([], results)) };
}

async function probeAfter(context: StepContext, memory: ProbeMemory, mustPass = false): Promise<ActionOutcome> {
  const { clock, signal, report } = context;
  const { baseline = memory.inherited ?? [] } = memory;
  memory.since ??= monotonic(clock);
  const isLastTry = monotonic(clock) - memory.since >= PATIENCE_MS;
  const results = await probe(context);
  const faults = probeFaults(baseline, results);
  const evidence = summaryOf(results, faults);
  const wasTested = new Set(testedNodes(baseline));
  const mayImprove =
    (results.length === 0 && memory.baseline?.length !== 0) ||
    faults.some(({ history }) => mustPass || history !== 'old') ||
    results.some(({ kind, node }) => kind !== 'tested' && wasTested.has(node));
  if (mayImprove && !isLastTry) {
    await sleep(clock, PAUSE_MS, signal);
    return { kind: 'retry', why: `the test pods to pass (${evidence})` };
  }
  memory.since = undefined;
  memory.isDue = false;
  const broken = faults.filter(({ history }) => mustPass || history === 'broke');
  if (broken.length > 0)
    throw new IchorError('failed', `${faultsText(broken)}${mustPass ? '' : '. That worked before the change'}`, {
      hint: 'The changes stay in place. `ichor doctor --probe` repeats the test and looks for the cause.',
    });
  await memory.keep?.([]);
  if (faults.length > 0 || results.length === 0 || testedNodes(results).length < results.length)
    report(`${evidence}. ${adviceOn(faults)}`, 'notice');
  return { kind: 'accepted', evidence };
}

/** Tests from every Ready node. Empty if there is none, or the API does not answer. */
async function probe(context: StepContext): Promise<readonly ProbeResult[]> {
  const [setting, nodes] = [probeSetting(context), readyNodes(context.observation).map(({ name }) => name)];
  return setting === undefined || nodes.length === 0 ? [] : runProbe({ ...setting, nodes });
}

function testedNodes(results: readonly ProbeResult[]): readonly string[] {
  return results.flatMap(({ kind, node }) => (kind === 'tested' ? node : []));
}

function summaryOf(results: readonly ProbeResult[], faults: readonly ProbeFault[]): string {
  if (results.length === 0) return `${SUBJECT} were not checked: Kubernetes shows no Ready node`;
  const tested = testedNodes(results);
  const others = results.filter((result) => result.kind !== 'tested');
  const parts: string[] = [];
  if (faults.length > 0) parts.push(faultsText(faults));
  else if (tested.length > 0) parts.push(`${SUBJECT} work on ${nodeNames(tested)}`);
  if (others[0] !== undefined)
    parts.push(`${SUBJECT} were not checked on ${nodeNames(others.map(({ node }) => node))}: ${others[0].why}`);
  return parts.join('; ');
}

function adviceOn([fault]: readonly ProbeFault[]): string {
  if (fault === undefined) return '`ichor doctor --probe` tries again; `podImages.test` sets the image of its pods.';
  const history = fault.history === 'old' ? 'The test also failed' : 'No test was possible';
  return `${history} before this run. \`ichor doctor --probe\` looks for the cause.`;
}
