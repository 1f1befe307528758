/** Decides which config changes reach the living nodes while another node is dead. The user asks for that by leaving it out of `--node`. */
import { plural } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import { whyChangeMustWait, whyClusterNotReady } from '../../observe/facts/holds.ts';
import { isNotReady } from '../../observe/facts/kubernetes-nodes.ts';
import { valueOf, type NodeObservation, type Observation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Draft, PlanInput } from '../core/step/draft.ts';
import { traitsOf } from '../core/step/step-kind.ts';
import { isSendable } from './config-differences.ts';
import { isInstallerSetting } from './installer-settings.ts';
import { restartsWithoutOutage } from '../../talos/settings/table.ts';

/** The dead nodes that this run goes on without. Empty unless `--node` leaves out all of them, and the rest of the cluster is ready. */
export function deadNodesLeftOut({ cluster, observation, selected }: PlanInput): readonly string[] {
  if (selected === undefined) return [];
  const dead = deadNodes(observation);
  if (dead.some((name) => selected.has(name))) return [];
  return whyClusterNotReady(cluster, observation, dead) === undefined ? dead : [];
}

export function isSafeBesideDeadNode({ facts }: NodeObservation, difference: ConfigDifference): boolean {
  // A config that is rewritten in a newer format restarts the control plane with any change.
  if (valueOf(facts.config)?.isRewritten === true) return false;
  const { effect } = difference;
  return effect?.kind === 'live' || isInstallerSetting(difference) || restartsWithoutOutage(difference, effect);
}

/** Names the ways forward if the run would wait for a dead node, although the living ones could be changed. */
export function deadNodeFindings({ input, steps, barred }: Draft): readonly Finding[] {
  const { cluster, observation } = input;
  const dead = deadNodes(observation);

  // A wait that follows another step is for a machine that this plan starts.
  const awaited = dead.find((name) =>
    steps.some((step) => step.node === name && traitsOf(step).milestone === 'answers' && step.waitsFor.length === 0),
  );
  if (awaited === undefined || deadNodesLeftOut(input).length > 0) return [];
  if (whyClusterNotReady(cluster, observation, dead) !== undefined) return [];

  const living = observation.nodes
    .filter(hasSafeChange)
    .map(({ node }) => node)
    .filter((node) => !barred.has(node) && whyChangeMustWait(cluster, observation, node) === undefined);
  if (living.length === 0) return [];

  return [
    {
      ...byRule('waits-for-dead-node'),
      message: `${dead.join(', ')} ${plural(dead.length, 'is', 'are')} down, so this run cannot finish`,
      hint: `\`ichor apply --node ${living.map(shellWord).join(',')}\` changes the other nodes now, as far as that is safe. If ${awaited} is gone for good, run \`ichor remove ${shellWord(awaited)}\`.`,
    },
  ];
}

/** Both Talos and Kubernetes must miss the node: one whose Node is Ready may only be out of this computer's reach. */
function deadNodes(observation: Observation): readonly string[] {
  return observation.nodes
    .filter(({ node, reached }) => reached.kind === 'unreachable' && isNotReady(node, observation))
    .map(({ node }) => node);
}

function hasSafeChange(observed: NodeObservation): boolean {
  const config = valueOf(observed.facts.config);
  if (config === undefined) return false;
  return config.differences.some((one) => isSendable(one, config) && isSafeBesideDeadNode(observed, one));
}
