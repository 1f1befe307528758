/** Cuts a machine's power, or presses its power button. On a running node, this counts as a disruption. */
import { METHOD_TITLES, powerStateOf, viaMethod } from '../../../providers/power/port.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { askPerson, switchMachine } from '../switch-machine.ts';
import { nodeIn, type Observation } from '../../../observe/facts/observation.ts';
import {
  isAnswering,
  powerMethodReports,
  whyContradicted,
  whyQuorumMayNeed,
} from '../../../observe/inventory/power.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { type PowerArguments } from './power-on.ts';
import { judgeSilence } from './shut-down.ts';
import { defineStep, done, due, failed, GO, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import type { Traits } from '../../core/step/traits.ts';

export type CutArguments = PowerArguments & {
  /** How the machine answered at planning time. */
  was: 'secure' | 'other' | 'silent';
  isPlane: boolean;
  /** Skips the drain and does not wait for the node to be idle. */
  force: boolean;
  /** The step may restore the Kubernetes API, so it does not wait for an unwritable Lease. */
  repairs: boolean;
};

export const POWER_CUT_READS = {
  scope: 'node-and-control-planes',
  reads: ['identity', 'stage', 'bootId', 'etcd', 'kubernetesNode', 'power'],
  readsKubernetes: true,
} as const;

export function powerCutTraits({ args }: NodeStep<CutArguments>): Traits {
  return { drains: args.was === 'secure' && !args.force, repairs: args.repairs, affectsTraffic: false };
}

export const powerOffStep = defineStep<NodeStep<CutArguments & { isSoft: boolean }>>({
  ...POWER_CUT_READS,
  kind: 'power-off',
  deadlineMs: 45 * 60_000,
  traits: (step) => ({ ...powerCutTraits(step), outage: 'stop' }),
  describe: ({ node, args }) =>
    `${args.isSoft ? `press the power button of ${node}` : `cut power to ${node}`} ${viaMethod(args.by)}`,
  outcome: (step) => ({
    does: [
      ...(powerCutTraits(step).drains === true ? ['drain'] : []),
      `${step.args.isSoft ? 'shut down' : 'cut power'} ${viaMethod(step.args.by)}`,
    ],
    unavailable: step.args.was === 'secure' && { what: 'the node', when: 'until it is powered on' },
  }),
  judge: judgeOff,
  action: {
    settleMs: 30_000,
    admit: admitPowerCut,
    run: async ({ node, args }, context) =>
      (await drainBeforePowerCut(args, context)) ??
      switchMachine(node, context, async ({ control, call, spec }) => {
        const verb = args.isSoft ? 'shutDown' : 'off';
        return (await control.off(verb, call)) ? undefined : askPerson(spec, verb);
      }),
  },
});

function judgeOff(
  step: NodeStep<CutArguments>,
  observation: Observation,
  before?: Observation,
  accepted = 0,
): Judgement {
  const seen = nodeIn(observation, step.node);
  const wrong = seen && whyContradicted(seen);
  if (wrong !== undefined) return miswiredFailure(step.node, wrong.message, accepted);

  const { state, by = 'wol' } = powerStateOf({ methods: powerMethodReports(seen) });
  if (state === 'off') return done(`powered off (confirmed by ${METHOD_TITLES[by]})`);
  if (accepted === 0) return failIfAnswersAgain(step, observation) ?? due(`${step.node} to be powered off`);

  const silence = state === 'on' ? due(`${step.node} to be powered off`) : judgeSilence(step, observation, before);
  // Drop `isDue`, so that a power command that the device confirmed is not repeated.
  return silence.kind === 'pending' ? { kind: 'pending', waitingFor: silence.waitingFor } : silence;
}

/** Fails the step if a silent node answers again, because its plan includes no drain. */
export function failIfAnswersAgain(
  { node, args }: NodeStep<CutArguments>,
  observation: Observation,
): Judgement | undefined {
  const seen = nodeIn(observation, node);
  if (args.was !== 'silent' || seen === undefined || !isAnswering(seen)) return undefined;

  return failed(
    `${node} answers again`,
    'The power was not touched. Run this again if you still want to cut it.',
    'world-moved',
  );
}

export function miswiredFailure(node: string, message: string, accepted: number): Judgement {
  const stopped = accepted === 0 ? 'Nothing was switched.' : 'Another machine may have lost its power.';
  return failed(message, `${stopped} Check the wiring, and \`power\` of ${node} in the file.`, 'identity-mismatch');
}

export function admitPowerCut(step: NodeStep<CutArguments>, observation: Observation): Admission {
  const { was, force, isPlane } = step.args;
  const seen = nodeIn(observation, step.node);
  const why = isPlane && seen !== undefined ? whyQuorumMayNeed(seen, observation) : undefined;
  if (why !== undefined) return wait(`the other control planes: ${why}`);
  return was === 'secure' && !force ? whenIdle(step, observation) : GO;
}

/** Drains a running node. Returns undefined once its power may be cut. */
export async function drainBeforePowerCut(
  { was, force }: CutArguments,
  context: StepContext,
): Promise<ActionOutcome | undefined> {
  const clearing = was === 'secure' && !force ? await context.clearNode() : undefined;
  return clearing?.kind === 'retry' ? clearing : undefined;
}
