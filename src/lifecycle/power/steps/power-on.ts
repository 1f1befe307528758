/** Powers a machine on. It is done when a device reports that, or else when Talos answers. */
import { shellWord } from '../../../base/shell-word.ts';
import { METHOD_TITLES, powerStateOf, viaMethod } from '../../../providers/power/port.ts';
import { askPerson, switchMachine } from '../switch-machine.ts';
import { nodeIn, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { isAnswering, powerMethodReports } from '../../../observe/inventory/power.ts';
import { defineStep, done, due, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export type PowerArguments = {
  /** The power method's title, such as `Redfish`, or `hand` if the user does it. */
  by: string;
  /** How long Talos may take to answer. */
  bootMs: number;
  console?: string;
};

/** The overall deadline of a power step. It is only a backstop, since each wait has a much shorter timeout (`patienceMs`). */
export const POWER_DEADLINE_MS = 6 * 3_600_000;

export const powerOnStep = defineStep<NodeStep<PowerArguments>>({
  kind: 'power-on',
  scope: 'node',
  reads: ['identity', 'power'],
  readsKubernetes: true,
  deadlineMs: POWER_DEADLINE_MS,
  traits: () => ({ helpsLeaseHolder: true }),
  describe: ({ node, args }) => `power ${node} on ${viaMethod(args.by)}`,
  outcome: ({ args }) => ({ does: [`power on ${viaMethod(args.by)}`] }),
  judge: judgeOn,
  action: {
    // Allow time for a power meter, which reports the machine's power draw with a delay.
    settleMs: 30_000,
    run: ({ node }, context) =>
      switchMachine(node, context, async ({ control, call, spec }) =>
        (await control.on(call)) ? undefined : askPerson(spec, 'on'),
      ),
  },
});

function judgeOn(step: NodeStep<PowerArguments>, observation: Observation, _?: Observation, accepted = 0): Judgement {
  const seen = nodeIn(observation, step.node);
  if (seen !== undefined && isAnswering(seen)) return done('Talos answers');

  const { state, by = 'wol' } = powerStateOf({ methods: powerMethodReports(seen) });
  if (state === 'on') return done(`powered on (confirmed by ${METHOD_TITLES[by]})`);
  if (accepted === 0) return due(`${step.node} to be powered on`);

  // Retry while the machine is still off, up to six calls, which gives each power method two attempts.
  return { ...pendingTalosAnswer(step, seen), ...(state === 'off' && accepted < 6 && { isDue: true }) };
}

/** Waits for Talos to answer after power-on. The wait reason must stay constant, since a change restarts the `patienceMs` timeout. */
export function pendingTalosAnswer(
  { node, args }: NodeStep<PowerArguments>,
  seen: NodeObservation | undefined,
): Judgement & { kind: 'pending' } {
  const isOff = powerStateOf({ methods: powerMethodReports(seen) }).state === 'off';
  const wake =
    args.by === METHOD_TITLES.wol
      ? " Wake-on-LAN must be enabled in the firmware, and this computer must be on the machine's network."
      : '';
  const where = args.console === undefined ? 'Its screen' : `Its console (${args.console})`;

  return {
    kind: 'pending',
    waitingFor: isOff ? `${node} to start (it is powered off)` : `Talos on ${node} to answer`,
    patienceMs: args.bootMs,
    hint: `${where} shows the progress. \`ichor power status ${shellWord(node)}\` shows what its devices report. A slow machine needs a longer \`power.bootTimeout\`.${wake}`,
  };
}
