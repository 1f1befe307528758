/** Waits until the machine is powered on, booted and found. It may answer in maintenance mode or with the cluster's certificates. */
import { shellWord } from '../../../base/shell-word.ts';
import {
  monotonicTime,
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { isSendable } from '../../config/index.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { defineStep, done, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { failOnWrongMachine } from '../../core/step/wrong-machine.ts';
import { pendingFirstAnswer, INSTALL_DEADLINE_MS } from '../whereabouts.ts';

/** `lacksIso`: the machine is a VM with an empty CD drive. `isOpenEnded`: it is a node of the cluster, and no step starts it. */
type ReachStep = NodeStep<{ preparesPlan?: true; lacksIso?: true; isOpenEnded?: true }>;

export const reachNode = defineStep<ReachStep>({
  kind: 'reach-node',
  scope: 'node',
  reads: ['stage', 'config'],
  // Allow time for an install that an earlier run started. A completely silent machine has a shorter timeout.
  deadlineMs: INSTALL_DEADLINE_MS,
  traits: ({ args }) => ({ milestone: 'answers', preparesPlan: args.preparesPlan === true }),
  outcome: ({ waitsFor }) => (waitsFor.length > 0 ? NO_OUTCOME : { does: ['wait for the Talos API'] }),
  describe: (step) => `find ${step.node} on the network`,
  judge,
});

function judge(step: ReachStep, observation: Observation): Judgement {
  const observed = nodeIn(observation, step.node);
  const reached = observed?.reached;

  switch (reached?.kind) {
    case 'maintenance':
      return done(`reachable in maintenance mode at ${reached.address}`);
    case 'secure':
      if (observed !== undefined && needsRepair(observed))
        return { kind: 'replan', why: 'it is still booting, with a config that no longer matches the file' };
      return done(`reachable at ${reached.address} with this cluster's certificates`);
    case 'foreign':
    case 'mistaken':
      return failOnWrongMachine(step.node, reached);
    default:
      return pendingFirstAnswer(step.node, observed, monotonicTime(observation), emptyDriveHint(step));
  }
}

function emptyDriveHint({ node, args }: ReachStep): string | undefined {
  if (args.lacksIso !== true) return undefined;
  return `Look at the VM's console in Proxmox. If its disk was wiped, as by \`talosctl reset\`, it has no ISO to boot. \`ichor rebuild --node ${shellWord(node)}\` installs it again.`;
}

/**
 * True if the node is still booting and has pending config changes that may fix it. The first plan can miss this, since a worker answers only
 * once a control plane works.
 */
function needsRepair({ facts }: NodeObservation): boolean {
  const config = valueOf(facts.config);
  const isSent = (difference: ConfigDifference): boolean =>
    ['live', 'network'].includes(difference.effect?.kind ?? '') &&
    config !== undefined &&
    isSendable(difference, config);
  return valueOf(facts.stage)?.stage === 'booting' && config?.differences.some(isSent) === true;
}
