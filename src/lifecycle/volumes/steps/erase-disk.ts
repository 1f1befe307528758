/**
 * Erases old data from a disk of a running node. Talos activates the LVM and RAID that it finds, and then refuses to wipe their disks while it
 * runs. Such a disk is erased by a reset of only that disk, with a reboot.
 */
import { IchorError } from '../../../base/errors.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { resolveDiskSelector } from '../../../images/disks/selector.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { hasNoKnownContent, hasOnlyUnknownPartitions } from '../../../observe/facts/disks.ts';
import {
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
  type ObservedDisk,
} from '../../../observe/facts/observation.ts';
import { isTalosError } from '../../../talos-api/errors.ts';
import { readBootId } from '../../../talos-api/resources/machine.ts';
import { whenIdle } from '../../core/step/admissions.ts';
import { onNode, type OpenNode } from '../../core/step/change-node.ts';
import { cameUpWithoutConfig, checkNodeHealthy, type RecoveryArguments } from '../../core/step/node-back.ts';
import { sendPower } from '../../core/step/node-power.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, failed, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep } from '../../core/step/step.ts';

/** `disk` is the device's path during the boot `bootId`. `match` selects the disk in any boot, if anything distinguishes it. */
type EraseStep = NodeStep<Erasure & RecoveryArguments & { disk: string; match?: string; bootId: string }>;

export const eraseDisk = defineStep<EraseStep>({
  kind: 'erase-disk',
  scope: 'node',
  reads: ['stage', 'bootId', 'disks', 'volumes'],
  deadlineMs: 10 * 60_000,
  traits: ({ args }) => ({
    destroys: args,
    wipes: { volumes: [], disks: [args.disk] },
    takesNodeDown: false,
    drains: false,
  }),
  outcome: ({ args }) => ({ goal: 'erase a disk of NODES', does: [`erase ${args.disk}`] }),
  describe: ({ node, args }) => `erase ${args.disk} of ${node}`,
  judge: (step, observation, _, accepted = 0) => judgeDisk(step, nodeIn(observation, step.node), accepted > 0),
  action: { settleMs: 30_000, admit: whenIdle, run: onNode(wipe) },
});

export const eraseHeldDisk = defineStep<EraseStep>({
  kind: 'erase-held-disk',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootId', 'disks', 'volumes', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 45 * 60_000,
  traits: ({ args }) => ({ destroys: args, wipes: { volumes: [], disks: [args.disk] }, rebootsAlone: true }),
  outcome: ({ args }) => ({ goal: 'erase a disk of NODES', does: ['drain', `erase ${args.disk}`, 'reboot'] }),
  describe: ({ node, args }) => `erase ${args.disk} of ${node}, and reboot`,
  judge: judgeReset,
  action: { settleMs: 60_000, admit: whenIdle, run: onNode(reset, { goesAway: true }) },
});

function judgeDisk(step: EraseStep, node: NodeObservation | undefined, wasWiped: boolean): Judgement {
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const { bootId, disks, volumes } = node.facts;
  if (bootId.kind === 'unread' || disks.kind === 'unread' || volumes.kind === 'unread')
    return pending(`${step.node} to report its disks`);

  const disk = findDisk(step, node);
  if (disk === undefined) return { kind: 'replan', why: `${step.args.disk} is gone, or may be another disk now` };
  if (disk.isUnread === true) return pending(`${step.node} to read ${disk.devPath}`);

  // Talos creates a volume that it already knows as soon as the disk is blank.
  const volume = volumes.value.find((one) => one.disk === disk.devPath);
  if (volume !== undefined) return done(`${disk.devPath} holds ${volume.id} now`);

  // The kernel may list the old partitions until Talos writes the new table.
  if (hasNoKnownContent(disk) || (wasWiped && hasOnlyUnknownPartitions(disk))) return done(`${disk.devPath} is blank`);

  return due(step.waitingFor);
}

function judgeReset(step: EraseStep, observation: Observation, before?: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(step.node);

  const judgement = judgeDisk(step, node, false);
  if (node === undefined || !hasRebooted(node, before)) return judgement;

  const unhealthy = checkNodeHealthy(step, node);
  if (unhealthy !== undefined) return unhealthy;
  if (judgement.kind !== 'pending' || judgement.isDue !== true) return judgement;

  return failed(
    `${step.node} has rebooted, and ${step.args.disk} still holds its data`,
    'A step of the reset failed. The machine console shows which step.',
  );
}

function findDisk({ args }: EraseStep, { facts }: NodeObservation): ObservedDisk | undefined {
  const disks = valueOf(facts.disks) ?? [];
  if (args.match === undefined)
    return valueOf(facts.bootId) === args.bootId ? disks.find(({ devPath }) => devPath === args.disk) : undefined;
  const found = resolveDiskSelector(args.match, { disks });
  return found.kind === 'one' ? disks.find(({ devPath }) => devPath === found.disk.devPath) : undefined;
}

/** Undefined if the node has rebooted since it was observed: the calls take device names, which a boot can swap. */
async function diskInThisBoot(
  step: EraseStep,
  { observation }: StepContext,
  { session, options }: OpenNode,
): Promise<ObservedDisk | undefined> {
  const seen = nodeIn(observation, step.node);
  const bootId = await readBootId(session, { ...options, isSecure: true });
  return seen !== undefined && bootId === valueOf(seen.facts.bootId) ? findDisk(step, seen) : undefined;
}

async function wipe(step: EraseStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const disk = await diskInThisBoot(step, context, node);
  if (disk === undefined) return { kind: 'retry', why: `${node.name} to report its disks` };

  try {
    await node.session.blockDeviceWipe({ device: disk.name }, node.options);
    return { kind: 'accepted' };
  } catch (cause) {
    if (!isTalosError(cause, 'precondition-failed')) throw cause;
    throw new IchorError('refused', `Talos does not erase ${disk.devPath} of ${node.name}: ${cause.message}`, {
      hint: `No data was lost. Something uses the disk, such as a pod, a Ceph OSD or a ZFS pool. Check that this is the right disk. If you do not need its data, stop whatever uses it, or erase the disk during a reboot with \`ichor reset ${shellWord(node.name)} ${shellWord(disk.devPath)}\`.`,
      cause,
    });
  }
}

async function reset(step: EraseStep, context: StepContext, node: OpenNode): Promise<ActionOutcome> {
  const clearing = await context.clearNode();
  if (clearing.kind === 'retry') return clearing;

  const disk = await diskInThisBoot(step, context, node);
  if (disk === undefined) return { kind: 'retry', why: `${node.name} to report its disks` };

  // A graceful reset would take the node out of etcd.
  const request = {
    graceful: false,
    reboot: true,
    mode: 'user-disks',
    partitions: [],
    userDisks: [disk.devPath],
  } as const;

  return sendPower(node, context, { kind: 'reset', reset: request });
}
