/**
 * Waits for the end of an upgrade that an earlier run has begun: until Talos keeps the new version, or goes back to the one before. A node that has gone back
 * is Ready again, and the rollout would go on with the version that it could not boot.
 */
import { compareVersions, isAtLeastMinor } from '../../../catalog/version.ts';
import { tablesOf } from '../../../catalog/versions.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { nodeReady, type JoinArguments } from '../../bring-up/index.ts';
import { factDigests, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

type KeepStep = NodeStep<JoinArguments & { talos: string; schematic?: string; isGivenUp: boolean }>;

export const keepUpgrade = defineStep<KeepStep>({
  kind: 'keep-upgrade',
  scope: 'node',
  reads: [...nodeReady.reads, 'talos', 'schematic', 'mayFallBack', 'bootFailure'],
  readsKubernetes: true,
  // Talos gives a boot 70 minutes before it goes back.
  deadlineMs: 90 * 60_000,
  traits: () => ({ endsEarlierRun: true }),
  outcome: ({ args }) => ({ change: 'upgrade', does: [`finish the upgrade to ${args.talos}`] }),
  describe: (step) => `wait until ${step.node} has finished its upgrade to ${step.args.talos}`,
  judge,
});

export function planKeepUpgrade(draft: Draft, node: NodeSpec): void {
  const { cluster, observation } = draft.input;
  const observed = nodeIn(observation, node.name);
  if (observed === undefined || draft.barred.has(node.name) || valueOf(observed.facts.mayFallBack) !== true) return;
  const [talos, schematic] = [valueOf(observed.facts.talos), valueOf(observed.facts.schematic)];
  if (talos === undefined) return;
  // An earlier minor than that of the file is a stage on the way.
  const isGivenUp = isAtLeastMinor(talos, tablesOf(node.talos).minor) && compareVersions(talos, node.talos) !== 0;
  const step = keepUpgrade.make(draft, {
    node: node.name,
    args: {
      talos,
      ...(schematic !== undefined && { schematic }),
      isGivenUp,
      cni: cluster.network.cni.kind,
      role: node.role,
    },
    because: 'it is in its first boot of that version, and may still go back',
    facts: factDigests(draft, observed, ['talos']),
    waitingFor: `Talos on ${node.name} to keep ${talos}`,
    estimateMs: ESTIMATES_MS.nodeReady,
  });
  if (judge(step, observation).kind !== 'done') draft.steps.push(step);
}

function judge(step: KeepStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);
  const [talos, schematic] = [valueOf(node.facts.talos), valueOf(node.facts.schematic)];
  if (talos === undefined) return pending(`${step.node} to report what it runs`);
  const wanted = step.args.talos;
  const failure = valueOf(node.facts.bootFailure);
  if (talos !== wanted || (schematic !== undefined && schematic !== (step.args.schematic ?? schematic))) {
    const why = failure === undefined ? '' : `: ${failure}`;
    const message = `${step.node} went back to ${talos === wanted ? 'its earlier image' : talos}: its first boot of ${wanted} failed${why}`;
    // The file has another version by now; what is left to do is not what was planned.
    if (step.args.isGivenUp === true) return { kind: 'replan', why: message };
    const hint = 'No other node is taken down. Correct the cause in the file, then run this again.';
    return { kind: 'failed', code: 'failed', message, hint };
  }
  if (valueOf(node.facts.mayFallBack) === false) return done(`Talos keeps ${wanted}`);
  if (failure !== undefined) return pending(`${step.node} to go back: its first boot of ${wanted} failed: ${failure}`);
  // Without a CNI, Talos is never ready, and never decides.
  return nodeReady.judge(step, observation);
}
