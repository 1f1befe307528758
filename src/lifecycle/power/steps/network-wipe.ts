/**
 * Returns a dead node to maintenance mode unattended. The boot server serves one boot that wipes the system disk; Talos then restarts, and the
 * next network boot enters maintenance mode.
 */
import { viaMethod } from '../../../providers/power/port.ts';
import { releaseBoot, switchMachine } from '../switch-machine.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import { isAnswering } from '../../../observe/inventory/power.ts';
import { restart, type RestartArguments } from './power-cycle.ts';
import { admitPowerCut, failIfAnswersAgain, POWER_CUT_READS } from './power-off.ts';
import { pendingTalosAnswer, POWER_DEADLINE_MS, type PowerArguments } from './power-on.ts';
import { defineStep, done, due, failed, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep } from '../../core/step/step.ts';

/** `by` chooses the boot source, and `cutBy` switches the power. */
type WipeStep = NodeStep<RestartArguments & Erasure & { wipes: number; cutBy?: string }>;

export const wipeByNetwork = defineStep<WipeStep>({
  ...POWER_CUT_READS,
  kind: 'wipe-by-network',
  deadlineMs: POWER_DEADLINE_MS,
  traits: ({ args }) => ({
    destroys: args,
    erasesEphemeral: true,
    drains: false,
    repairs: true,
    affectsTraffic: false,
  }),
  describe: ({ node, args }) => `boot ${node} from the network ${viaMethod(args.by)}, and wipe its system disk`,
  outcome: ({ args }) => ({
    does: [`power-cycle ${viaMethod(args.cutBy ?? args.by)}`, 'wipe via network boot'],
    unavailable: false,
  }),
  judge: judgeWipe,
  action: {
    admit: admitPowerCut,
    run: (step, context) =>
      switchMachine(step.node, context, (machine) => restart(step, machine, context, { wipes: true })),
  },
  afterwards: releaseBoot,
});

function judgeWipe(step: WipeStep, observation: Observation, _?: Observation, accepted = 0): Judgement {
  const { node, args } = step;
  const seen = nodeIn(observation, node);
  if (((seen && valueOf(seen.facts.power)?.wipes) ?? 0) > args.wipes)
    return done('disk wipe requested via network boot');
  if (accepted === 0) return failIfAnswersAgain(step, observation) ?? due(`${node} to restart`);
  if (seen !== undefined && isAnswering(seen))
    return failed(
      `${node} answers again, and did not boot from the network`,
      'Nothing was wiped, and the wipe request is cancelled. `ichor reset NODE` wipes a node that answers.',
    );

  const hint =
    '`ichor serve netboot` shows whether the machine has sent a boot request. If it has not, run `ichor doctor netboot`.';
  return { ...pendingTalosAnswer(step, seen), waitingFor: `${node} to boot from the network`, hint };
}

/** Sets the boot override again: the wiping boot consumed it, and the firmware's boot order may not include the network. */
export const bootWiped = defineStep<NodeStep<PowerArguments & { from: 'pxe' | 'http' }>>({
  kind: 'boot-wiped',
  scope: 'node',
  reads: ['identity', 'power'],
  deadlineMs: POWER_DEADLINE_MS,
  describe: ({ node }) => `boot the wiped ${node} from the network`,
  outcome: () => ({ does: ['boot into maintenance mode'] }),
  judge(step, observation, _, accepted = 0) {
    const seen = nodeIn(observation, step.node);
    if (seen?.reached.kind === 'maintenance') return done(`reachable in maintenance mode at ${seen.reached.address}`);
    // The machine may skip maintenance mode: if the node is armed, the boot server gives it its config without asking.
    if (seen?.reached.kind === 'secure') return done('answers with a config');
    return accepted === 0 ? due(`${step.node} to wipe its disk`) : pendingTalosAnswer(step, seen);
  },
  action: {
    run: ({ node, args }, context) =>
      switchMachine(
        node,
        context,
        async ({ nextBoot, call }) => void (await nextBoot.override({ source: args.from }, call)),
      ),
  },
  afterwards: releaseBoot,
});
