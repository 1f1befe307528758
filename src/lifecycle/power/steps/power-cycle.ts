/**
 * Restarts a machine through its firmware, with a choice of what it boots or without. It is done when Talos answers from another boot. Talos
 * itself reboots by kexec, which no boot override reaches, so a node that runs is asked for a real restart.
 */
import type { BootSource } from '../../../providers/power/port.ts';
import { changeNode } from '../../core/step/change-node.ts';
import { sendPower } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { askPerson, releaseBoot, switchMachine, type Switch } from '../switch-machine.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { isAnswering, whyContradicted } from '../../../observe/inventory/power.ts';
import type { BootArguments } from './boot-again.ts';
import { awaitPlace, cameUpWithoutConfig } from '../../core/step/node-back.ts';
import { admitCut, cameBack, CUT_PARTS, cutTraits, miswired, whyNotCleared, type CutArguments } from './power-off.ts';
import { awaitTalos, POWER_DEADLINE_MS } from './power-on.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export type RestartArguments = CutArguments & { from?: BootSource; url?: string };

type CycleStep = NodeStep<RestartArguments & Partial<BootArguments> & { mark?: string; isOff: boolean }>;

export const powerCycleStep = defineStep<CycleStep>({
  ...CUT_PARTS,
  kind: 'power-cycle',
  deadlineMs: POWER_DEADLINE_MS,
  traits: cutTraits,
  describe: ({ node, args }) =>
    `${args.from === undefined ? `power-cycle ${node}` : `boot ${node} from ${args.from}`} by ${args.by}`,
  outcome: (step) => {
    const { from, by, isOff } = step.args;
    const work = from === undefined ? (isOff ? 'power on' : 'power-cycle') : `boot once from ${from}`;
    return { does: [...(cutTraits(step).drains === true ? ['drain'] : []), `${work} by ${by}`] };
  },
  judge: judgeCycle,
  action: {
    settleMs: 30_000,
    admit: admitCut,
    run: async (step, context) =>
      (await whyNotCleared(step.args, context)) ??
      switchMachine(step.node, context, (machine) => restart(step, machine, context)),
  },
  // The firmware's setup gives no sign, so the step ends before the choice is used.
  afterwards: async (step, tools, isDone) => (isDone && step.args.from === 'bios' ? [] : releaseBoot(step, tools)),
});

export async function restart(
  step: NodeStep<RestartArguments>,
  { control, nextBoot, call, spec }: Switch,
  context: StepContext,
  { wipes = false } = {},
): Promise<ActionOutcome | undefined> {
  const { from, url, was, force } = step.args;
  const choice = from && { source: from, url };
  // Before the power is touched: a choice that fails must not leave the machine off.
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
    // An IPMI BMC may have forgotten the choice by now. It was set once, so the machine starts in any case.
    whileOff: async () => void (by && choice && (await nextBoot.override(choice, call).catch(() => undefined))),
  });
  return left === undefined && menu === undefined ? undefined : askPerson(spec, left, menu);
}

/** In maintenance an older Talos does not tell its boot id, but it makes a new certificate at each boot. */
export function bootMarkOf({ reached, facts }: NodeObservation): string | undefined {
  return valueOf(facts.bootId) ?? (reached.kind === 'maintenance' ? reached.fingerprint : undefined);
}

function judgeCycle(step: CycleStep, observation: Observation, before?: Observation, accepted = 0): Judgement {
  const { node, args } = step;
  const seen = nodeIn(observation, node);
  const wrong = seen && whyContradicted(seen);
  if (wrong !== undefined) return miswired(node, wrong.message, accepted);
  if (
    accepted === 0 &&
    (before === undefined || seen === undefined || bootMarkOf(seen) === args.mark || !isAnswering(seen))
  )
    return cameBack(step, observation) ?? due(`${node} to restart`);
  if (seen === undefined || !isAnswering(seen))
    return args.from === 'bios' ? done('it starts into the setup of its firmware') : awaitTalos(step, seen);
  const mark = bootMarkOf(seen);
  if (mark === undefined && args.mark !== undefined) return pending(`${node} to report its boot id`);
  if (mark !== undefined && mark === args.mark) return awaitRestart(step);
  if (seen.reached.kind !== 'secure') {
    const hasLostConfig =
      args.was === 'secure' && (args.from ?? 'disk') === 'disk' && seen.reached.kind === 'maintenance';
    return hasLostConfig
      ? cameUpWithoutConfig(node)
      : done(`Talos answers${seen.reached.kind === 'maintenance' ? ' in maintenance' : ''}`);
  }
  const { wasVoter = false, wasReady = false, cni, cordoned = false } = args;
  const place = { isVoter: wasVoter, isReady: wasReady, mayWaitForCni: cni === 'none', isCordoned: cordoned };
  // A node that was ill need not be better than it was.
  const missing = wasVoter || wasReady ? awaitPlace(seen, place) : undefined;
  return missing === undefined
    ? done('Talos answers from another boot')
    : { ...missing, ...(missing.kind === 'pending' && { patienceMs: args.bootMs }) };
}

function awaitRestart({ node, args }: CycleStep): Judgement {
  if (args.from === undefined && args.by !== 'hand')
    return miswired(node, `${node} kept running while ${args.by} cycled the power`, 1);
  return { kind: 'pending', waitingFor: `${node} to restart`, patienceMs: args.bootMs };
}
