/**
 * Makes a node's last good image the default of its boot loader again. Talos offers that only as Rollback, which switches the default to the
 * other of two images and reboots. A second call would undo the first, so the call is bound to the boot that the plan saw.
 */
import { nextBootText, otherNextBoot, bootEntriesOf } from '../../../observe/facts/boot-entries.ts';
import { GRUB_FACTS, hasGrub } from '../../../observe/facts/grub-entries.ts';
import { isBootStuck } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf, type NodeObservation, type Observation } from '../../../observe/facts/observation.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { onNode, type OpenNode } from '../../core/step/change-node.ts';
import { BOOT_MENU, cameUpWithoutConfig, checkNodeHealthy, type RecoveryArguments } from '../../core/step/node-back.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, wait, type Admission, type Judgement } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { recordGrubRollback } from '../grub-default.ts';
import { withInstallerRecorded } from '../record-installer.ts';
import { assertEtcdStarts, checkLostEtcd, type EtcdArguments } from '../rollback-etcd.ts';
import { assertRollbackPossible } from '../run-installer.ts';

type RevertStep = NodeStep<
  RecoveryArguments &
    EtcdArguments & {
      bootId: string;
      talos: string;
      /** The entry that the node runs and is to keep. Absent if it leaves an image whose first boot does not finish. */
      keeps?: string;
      isAllowedOutage?: true;
    }
>;

export const revertBoot = defineStep<RevertStep>({
  kind: 'revert-boot',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootEntries', 'etcd', ...GRUB_FACTS],
  readsKubernetes: true,
  // Allows for a drain, server firmware, and another node's disruption.
  deadlineMs: 45 * 60_000,
  traits: ({ args }) => ({
    ...(args.keeps === undefined && { repairs: true, leavesFailedImage: true, isRoutine: true }),
    isAllowedOutage: args.isAllowedOutage === true,
    endsEarlierRun: true,
  }),
  outcome: ({ args: { keeps } }) =>
    keeps === undefined
      ? {
          goal: 'roll back NODES',
          does: ['drain', 'reboot into the previous image', 'upgrade if the file asks for another'],
        }
      : { goal: 'repair the next boot of NODES', does: ['drain', 'make the running image the default', 'reboot'] },
  describe: ({ node, args }) => `make ${args.keeps ?? 'the previous image'} the default of ${node}, and reboot`,
  judge,
  action: { settleMs: 30_000, admit, run: onNode(run, { goesAway: true }) },
});

function judge(step: RevertStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(step.node);
  if (node?.reached.kind !== 'secure')
    return pending(`${step.node} to answer again`, `The console of the machine shows the progress. ${BOOT_MENU}`);

  const bootId = valueOf(node.facts.bootId);
  if (bootId === undefined) return pending(`${step.node} to report its boot id`);
  if (bootId === step.args.bootId) {
    const hasFinished = step.args.keeps === undefined && valueOf(node.facts.stage)?.stage === 'running';
    return hasFinished ? { kind: 'replan', why: 'it has finished booting' } : due(`${step.node} to reboot`);
  }

  return checkLostEtcd(step.args, node) ?? checkNodeHealthy(step, node) ?? judgeDefault(step, node);
}

function judgeDefault({ args: { keeps } }: RevertStep, node: NodeObservation): Judgement {
  // GRUB has started its default, so the next round only has to compare the image with the file.
  if (keeps === undefined || (hasGrub(node) && otherNextBoot(node) === undefined))
    return done(`rebooted into Talos ${valueOf(node.facts.talos) ?? '(version unknown)'}`);

  const entries = bootEntriesOf(node);
  if (entries === undefined) return pending(`${node.node} to report its next boot`);
  if (entries.next !== entries.booted) return { kind: 'replan', why: nextBootText(entries) };
  if (entries.booted !== keeps) return { kind: 'replan', why: `it has booted ${entries.booted}` };

  return done(`${keeps} is the default image again`);
}

function admit(step: RevertStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  const idle = whenIdle(step, observation);
  if (node === undefined || idle.kind !== 'go') return idle;

  const isOtherDefault = otherNextBoot(node) !== undefined;
  const isDue = step.args.keeps === undefined ? isBootStuck(node) && !isOtherDefault : isOtherDefault;
  if (!isDue || valueOf(node.facts.bootId) !== step.args.bootId) return wait(`${step.node} to report its next boot`);

  return admitWithVoters(step, observation);
}

async function run({ args }: RevertStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  await assertRollbackPossible(node);
  const clearing = await context.clearNode();
  if (clearing.kind === 'retry') return clearing;

  await assertEtcdStarts(node, args, context.observation);
  await recordGrubRollback(context, node.name);

  // The record names the installer of the image that is given up.
  await withInstallerRecorded(context, node.name, { talos: args.talos }, () => node.session.rollback(node.options));
}
