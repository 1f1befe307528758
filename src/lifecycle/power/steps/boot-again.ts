/**
 * Reboots a node on request, into the same image or the previous one. Done when its boot id differs from the plan's and it has recovered its
 * earlier state. An interrupted run never reboots it twice.
 */
import { IchorError } from '../../../base/errors.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type Observation } from '../../../observe/facts/observation.ts';
import type { Target } from '../../../observe/inventory/inventory.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode, type OpenNode } from '../../core/step/change-node.ts';
import type { Draft } from '../../core/step/draft.ts';
import { checkRecovered, BOOT_MENU, cameUpWithoutConfig, recoveryArguments } from '../../core/step/node-back.ts';
import { sendPower } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import {
  defineStep,
  done,
  due,
  pending,
  wait,
  type Admission,
  type Judgement,
  type StepKind,
} from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import {
  assertEtcdStarts,
  assertRollbackPossible,
  checkLostEtcd,
  recordGrubRollback,
  recordRolledBackFrom,
  withInstallerRecorded,
  type EtcdArguments,
} from '../../talos-upgrade/index.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/** The node's boot id at planning time, and the state that it must recover after the reboot. */
export type BootArguments = {
  bootId: string;
  talos: string;
  wasVoter: boolean;
  wasReady: boolean;
  cni: string;
  cordoned: boolean;
};

type BootStep = NodeStep<
  BootArguments &
    EtcdArguments & {
      drain?: false;
      /** Its boot does not finish, so it does not wait for other nodes in that state. */
      isStuck?: true;
      /** The image that a rollback boots, in words. */
      into?: string;
    }
>;

/** Defines the behaviour shared by `restart-node` and `roll-back`. */
function bootAgain(
  kind: string,
  words: Pick<StepKind<BootStep>, 'describe'> & Required<Pick<StepKind<BootStep>, 'outcome'>>,
  call: (node: OpenNode, step: BootStep, context: StepContext) => Promise<ActionOutcome | void>,
  beforeDrain?: (node: OpenNode) => Promise<void>,
): StepKind<BootStep> {
  return defineStep<BootStep>({
    kind,
    scope: 'node-and-control-planes',
    reads: ['stage', 'bootId', 'talos', 'etcd', 'kubernetesNode'],
    readsKubernetes: true,
    // Allows a few minutes to stop pods, ten for server firmware, and time to wait for another node's disruption.
    deadlineMs: 45 * 60_000,
    traits: ({ args }) => ({
      drains: args.drain !== false,
      affectsTraffic: kind === 'roll-back',
      revertsUpgrade: kind === 'roll-back',
      needsComponents: ['etcd', 'kubelet'],
      repairs: args.isStuck === true,
    }),
    ...words,
    judge: judgeBoot,
    action: {
      settleMs: 30_000,
      admit: admitInSameBoot,
      run: onNode(
        async (step, context, node) => {
          await beforeDrain?.(node);
          const clearing = await context.clearNode();
          return clearing.kind === 'retry' ? clearing : call(node, step, context);
        },
        { goesAway: true },
      ),
    },
  });
}

export const restartNode = bootAgain(
  'restart-node',
  {
    describe: (step) =>
      `reboot ${step.node}${step.args.drain === false ? ' through its firmware, without a drain' : ''}`,
    outcome: ({ args }) => ({
      goal: 'reboot NODES',
      does: args.drain === false ? ['power-cycle without a drain'] : ['drain', 'reboot'],
    }),
  },
  // Without a drain, reboot through the firmware: a kexec would not show whether the machine starts by itself after a power cut.
  (node, { args }, context) => sendPower(node, context, { kind: 'reboot', isPowerCycle: args.drain === false }),
);

export const rollBack = bootAgain(
  'roll-back',
  {
    describe: (step) => `roll back ${step.node} to ${step.args.into ?? 'its previous Talos'} (now: ${step.args.talos})`,
    outcome: ({ args }) => ({
      goal: 'roll back NODES',
      does: ['drain', `reboot from ${args.talos} into ${args.into ?? 'the previous Talos'}`],
    }),
  },
  // Record only the Talos version, since the installer of the previous image is unknown.
  async (node, { args }, context) => {
    await assertEtcdStarts(node, args, context.observation);
    await recordGrubRollback(context, node.name);
    await recordRolledBackFrom(context, node.name);
    return withInstallerRecorded(context, node.name, { talos: args.talos }, () => rollBackNode(node));
  },
  assertRollbackPossible,
);

async function rollBackNode({ name, session, options }: OpenNode): Promise<void> {
  try {
    await session.rollback(options);
  } catch (reason) {
    // GRUB: `cannot rollback to "", label does not exist`; systemd-boot: `previous UKI not found`.
    if (!isTalosError(reason, 'failed') || !/label does not exist|previous UKI not found/.test(reason.message))
      throw reason;
    throw new IchorError(
      'refused',
      `${name} has nothing to roll back to: it was never upgraded, or a failed installer deleted the previous image`,
      {
        cause: reason,
        hint: 'The node is unchanged. To run another version, set `talos:` in the file.',
      },
    );
  }
}

export function judgeBoot(step: BootStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(step.node);
  if (node?.reached.kind !== 'secure')
    return pending(
      `${step.node} to answer again${node !== undefined && 'why' in node.reached ? ` (${node.reached.why})` : ''}`,
      `The console of the machine shows the progress. ${BOOT_MENU}`,
    );

  const bootId = valueOf(node.facts.bootId);
  if (bootId === undefined) return pending(`${step.node} to report its boot id`);
  if (bootId === step.args.bootId) return due(`${step.node} to reboot`);

  const missing = checkRecovered(node, {
    isVoter: step.args.wasVoter,
    isReady: step.args.wasReady,
    mayWaitForCni: step.args.cni === 'none',
    isCordoned: step.args.cordoned,
  });

  return (
    checkLostEtcd(step.args, node) ??
    missing ??
    done(`rebooted into Talos ${valueOf(node.facts.talos) ?? '(version unknown)'}`)
  );
}

export function admitInSameBoot(step: BootStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (valueOf(node.facts.bootId) !== step.args.bootId) return wait(`${step.node} to recover from its reboot`);
  return whenIdle(step, observation);
}

/** Captures the node's boot id and the state that it must recover after a reboot. */
export function captureBootState({ input }: Draft, { spec, seen }: Target): BootArguments {
  const bootId = valueOf(seen.facts.bootId);
  if (bootId === undefined)
    throw new IchorError('failed', `${seen.node} does not report its boot id, which is needed to detect the reboot`, {
      hint: `${NOTHING_CHANGED} Try again when the node has finished booting.`,
    });

  const registered = valueOf(seen.facts.kubernetesNode) ?? undefined;
  const { cni, cordoned } = recoveryArguments(input.cluster, spec, seen);

  return {
    bootId,
    talos: valueOf(seen.facts.talos) ?? 'unknown',
    // An unhealthy node only has to return to its previous state.
    wasVoter: isVoter(seen),
    wasReady: registered !== undefined && (registered.ready || registered.waitsForCni),
    cni,
    cordoned,
  };
}
