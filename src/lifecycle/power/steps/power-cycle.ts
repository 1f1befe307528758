/**
 * Restarts a machine through its firmware, optionally from a chosen boot source, and waits for Talos to answer from a new boot. A running node
 * is asked for a power cycle, because Talos' default kexec bypasses boot overrides.
 */
import { viaMethod, type BootSource } from '../../../providers/power/port.ts';
import { changeNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { askPerson, releaseBoot, switchMachine, type PowerTarget } from '../switch-machine.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { isAnswering, whyContradicted } from '../../../observe/inventory/power.ts';
import type { BootArguments } from './boot-again.ts';
import { checkRecovered, cameUpWithoutConfig } from '../../core/step/node-back.ts';
import {
  admitPowerCut,
  failIfAnswersAgain,
  POWER_CUT_READS,
  powerCutTraits,
  miswiredFailure,
  drainBeforePowerCut,
  type CutArguments,
} from './power-off.ts';
import { pendingTalosAnswer, POWER_DEADLINE_MS } from './power-on.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export type RestartArguments = CutArguments & { from?: BootSource; url?: string };

type CycleStep = NodeStep<RestartArguments & Partial<BootArguments> & { mark?: string; isOff: boolean }>;

export const powerCycleStep = defineStep<CycleStep>({
  ...POWER_CUT_READS,
  kind: 'power-cycle',
  deadlineMs: POWER_DEADLINE_MS,
  traits: powerCutTraits,
  describe: ({ node, args }) =>
    `${args.from === undefined ? `power-cycle ${node}` : `boot ${node} from ${args.from}`} ${viaMethod(args.by)}`,
  outcome: (step) => {
    const { from, by, isOff } = step.args;
    const work = from === undefined ? (isOff ? 'power on' : 'power-cycle') : `boot once from ${from}`;
    return { does: [...(powerCutTraits(step).drains === true ? ['drain'] : []), `${work} ${viaMethod(by)}`] };
  },
  judge: judgeCycle,
  action: {
    settleMs: 30_000,
    admit: admitPowerCut,
    run: async (step, context) =>
      (await drainBeforePowerCut(step.args, context)) ??
      switchMachine(step.node, context, (machine) => restart(step, machine, context)),
  },
  // Keep the override for `bios`: firmware setup cannot be observed, so the step ends before the override is used.
  afterwards: async (step, tools, isDone) => (isDone && step.args.from === 'bios' ? [] : releaseBoot(step, tools)),
});

export async function restart(
  step: NodeStep<RestartArguments>,
  { control, nextBoot, call, spec }: PowerTarget,
  context: StepContext,
  { wipes = false } = {},
): Promise<ActionOutcome | undefined> {
  const { from, url, was, force } = step.args;
  const choice = from && { source: from, url };

  // Set the boot override before cutting power, so that a failure does not leave the machine off.
  const by = choice && (await nextBoot.choose(choice, call, { wipes }));
  const menu = by === undefined ? from : undefined;
  const mayAskTalos = was === 'secure' && !force && choice !== undefined;
  if (mayAskTalos && by?.boot?.needsPowerOff !== true && from !== 'bios') {
    const reboot = await changeNode(step, context, (node) =>
      sendPower(node, context, { kind: 'reboot', isPowerCycle: true }),
    );
    return menu === undefined || reboot.kind !== 'accepted' ? reboot : askPerson(spec, undefined, menu);
  }

  const left = await control.cycle(call, {
    isGentle: mayAskTalos,
    // Set the override again, since an IPMI BMC may have dropped it. Errors are ignored so that the machine still starts.
    whileOff: async () => void (by && choice && (await nextBoot.override(choice, call).catch(() => undefined))),
  });

  return left === undefined && menu === undefined ? undefined : askPerson(spec, left, menu);
}

/** Identifies the current boot. An older Talos reports no boot id in maintenance mode, but generates a new certificate on each boot. */
export function bootMarkOf({ reached, facts }: NodeObservation): string | undefined {
  return valueOf(facts.bootId) ?? (reached.kind === 'maintenance' ? reached.fingerprint : undefined);
}

function judgeCycle(step: CycleStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const { node, args } = step;
  const seen = nodeIn(observation, node);
  const wrong = seen && whyContradicted(seen);
  if (wrong !== undefined) return miswiredFailure(node, wrong.message, accepted);
  if (
    accepted === 0 &&
    (before === undefined || seen === undefined || bootMarkOf(seen) === args.mark || !isAnswering(seen))
  )
    return failIfAnswersAgain(step, observation) ?? due(`${node} to restart`);

  if (seen === undefined || !isAnswering(seen))
    return args.from === 'bios' ? done('it is booting into firmware setup') : pendingTalosAnswer(step, seen);

  const mark = bootMarkOf(seen);
  if (mark === undefined && args.mark !== undefined) return pending(`${node} to report its boot id`);
  if (mark !== undefined && mark === args.mark) return awaitRestart(step);
  if (seen.reached.kind !== 'secure') {
    const hasLostConfig =
      args.was === 'secure' && (args.from ?? 'disk') === 'disk' && seen.reached.kind === 'maintenance';
    return hasLostConfig
      ? cameUpWithoutConfig(node)
      : done(`Talos answers${seen.reached.kind === 'maintenance' ? ' in maintenance mode' : ''}`);
  }

  const { wasVoter = false, wasReady = false, cni, cordoned = false } = args;
  const place = { isVoter: wasVoter, isReady: wasReady, mayWaitForCni: cni === 'none', isCordoned: cordoned };

  // An unhealthy node only has to return to its previous state.
  const missing = wasVoter || wasReady ? checkRecovered(seen, place) : undefined;
  return missing === undefined
    ? done('Talos answers after the restart')
    : { ...missing, ...(missing.kind === 'pending' && { patienceMs: args.bootMs }) };
}

function awaitRestart({ node, args }: CycleStep): Judgement {
  if (args.from === undefined && args.by !== 'hand')
    return miswiredFailure(node, `${node} kept running while ${args.by} cycled the power`, 1);
  return { kind: 'pending', waitingFor: `${node} to restart`, patienceMs: args.bootMs };
}
