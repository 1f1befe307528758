/**
 * Waits until Talos keeps or reverts an upgrade that an earlier run began. A reverted node becomes Ready too, so without this step the rollout
 * would continue with a version that failed to boot.
 */
import { compareVersions, isAtLeastMinor } from '../../../catalog/version.ts';
import { releaseWithTables } from '../../../catalog/versions.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { nodeReady, type JoinArguments } from '../../bring-up/index.ts';
import { factDigests, type Draft } from '../../core/step/draft.ts';
import { ESTIMATES_MS } from '../../core/step/estimates.ts';
import { defineStep, done, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { bypassedDefault } from '../../../observe/facts/boot-entries.ts';
import { isBootStuck } from '../../../observe/facts/node-state.ts';
import { nodeImageDrift } from '../../config/index.ts';
import { confirmInstaller } from '../record-installers.ts';

/** `mayBeReverted`: the file asks for another image, and the boot has not shown yet whether it finishes. */
type KeepStep = NodeStep<
  JoinArguments & { talos: string; schematic?: string; isGivenUp: boolean; mayBeReverted?: true }
>;

export const keepUpgrade = defineStep<KeepStep>({
  kind: 'keep-upgrade',
  scope: 'node',
  reads: [...nodeReady.reads, 'talos', 'schematic', 'mayFallBack', 'bootFailure', 'bootId', 'isUpgradeBoot'],
  readsKubernetes: true,
  // Talos allows a boot 70 minutes before it reverts.
  deadlineMs: 90 * 60_000,
  traits: () => ({ endsEarlierRun: true }),
  outcome: ({ args }) => ({ change: 'upgrade', does: [`finish the upgrade to ${args.talos}`] }),
  describe: (step) => `wait until ${step.node} has finished its upgrade to ${step.args.talos}`,
  judge,
  afterwards: confirmInstaller,
});

export function planKeepUpgrade(draft: Draft, node: NodeSpec): void {
  const { cluster, observation } = draft.input;
  const observed = nodeIn(observation, node.name);
  if (observed === undefined || draft.barred.has(node.name) || valueOf(observed.facts.mayFallBack) !== true) return;

  const talos = valueOf(observed.facts.talos);
  const schematic = valueOf(observed.facts.schematic);

  // After a choice in the boot menu, Talos' fallback mark belongs to the image that was passed over.
  if (talos === undefined || bypassedDefault(observed) !== undefined) return;

  // A minor below the file's is an intermediate stage, not an abandoned version.
  const isGivenUp =
    isAtLeastMinor(talos, releaseWithTables(node.talos).minor) && compareVersions(talos, node.talos) !== 0;
  const wanted = draft.input.images?.get(node.name);
  const isReplaced = wanted !== undefined && nodeImageDrift(observed, wanted).kind === 'differs';
  const step = keepUpgrade.make(draft, {
    node: node.name,
    args: {
      talos,
      ...(schematic !== undefined && { schematic }),
      isGivenUp,
      ...(isReplaced && !isBootStuck(observed) && { mayBeReverted: true }),
      cni: cluster.network.cni.kind,
      role: node.role,
    },
    because: 'the node is booting that version for the first time, and may still roll back',
    facts: factDigests(draft, observed, ['talos']),
    waitingFor: `Talos on ${node.name} to keep ${talos}`,
    estimateMs: ESTIMATES_MS.nodeReady,
  });
  if (judge(step, observation).kind !== 'done') draft.steps.push(step);
}

function judge(step: KeepStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const talos = valueOf(node.facts.talos);
  const schematic = valueOf(node.facts.schematic);
  if (talos === undefined) return pending(`${step.node} to report its Talos image`);

  const wanted = step.args.talos;
  const failure = valueOf(node.facts.bootFailure);
  if (talos !== wanted || (schematic !== undefined && schematic !== (step.args.schematic ?? schematic))) {
    const why = failure === undefined ? '' : `: ${failure}`;
    const message = `${step.node} rolled back to ${talos === wanted ? 'its earlier image' : talos}: its first boot of ${wanted} failed${why}`;
    // The file no longer asks for the failed version, so replan instead of failing.
    if (step.args.isGivenUp === true) return { kind: 'replan', why: message };
    const hint = 'No other node is taken down. Correct the cause in the file, then run this again.';
    return { kind: 'failed', code: 'failed', message, hint };
  }

  if (valueOf(node.facts.mayFallBack) === false) return done(`Talos keeps ${wanted}`);
  if (failure !== undefined)
    return pending(`${step.node} to roll back: its first boot of ${wanted} failed: ${failure}`);
  if (step.args.mayBeReverted === true && isBootStuck(node))
    return { kind: 'replan', why: 'its boot waits for an extension, and the file asks for another image' };
  if (valueOf(node.facts.stage)?.stage === 'booting') return pending(`${step.node} to finish booting`);

  // Without a CNI, Talos never becomes ready and never commits the upgrade, so joining is enough.
  return nodeReady.judge(step, observation);
}
