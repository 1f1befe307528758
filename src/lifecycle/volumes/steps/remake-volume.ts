/**
 * Recreates a volume and loses its data, since Talos never shrinks, moves, converts or encrypts one in place. A user volume is unmounted,
 * dropped and created again on the running node. EPHEMERAL needs a graceful reset (Talos 1.12 or later): the node is drained, leaves etcd and
 * returns with an empty /var. Other cases are refused with the manual commands.
 */
import { IchorError, messageOf } from '../../../base/errors.ts';
import { whyStorageWaits } from '../../../kubernetes/gates/storage.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import { guardMounts, type MountArguments } from '../../core/runner/mount-guard.ts';
import { followSequence } from '../../core/step/follow-sequence.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { sendVolumeDocuments, differsIn, type VolumeDocuments } from '../volume-documents.ts';
import {
  nodeIn,
  valueOf,
  type NodeObservation,
  type Observation,
  type ObservedVolume,
} from '../../../observe/facts/observation.ts';
import { hasOtherNodes } from '../../../observe/facts/kubernetes-nodes.ts';
import { storedType } from '../../../observe/facts/volumes.ts';
import { readyWait } from '../../../observe/facts/node-state.ts';
import { hasRebooted } from '../../../observe/facts/boot-id.ts';
import { checkRecovered, cameUpWithoutConfig } from '../../core/step/node-back.ts';
import {
  defineStep,
  done,
  due,
  GO,
  pending,
  wait,
  type Admission,
  type Judgement,
  type Obstacle,
} from '../../core/step/step-kind.ts';
import { admitWithVoters } from '../../core/step/admit-voters.ts';
import { findVolume, IN_USE, releaseVolume, type Release } from '../release-volume.ts';
import { wantedIn, whyNotAsDeclared, type VolumeArguments } from '../volume-needs.ts';
import { judgeVolume } from './volume-ready.ts';
import type { Traits } from '../../core/step/traits.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import type { NodeSpec } from '../../../spec/model.ts';
import { storageSkippedBefore } from '../../core/step/wipes.ts';
import type { Outcome } from '../../core/step/outcome.ts';
import { shellWord } from '../../../base/shell-word.ts';

export type RemakeStep = NodeStep<
  VolumeArguments &
    MountArguments &
    Erasure & {
      /** Talos' defaults for new clusters that are omitted from this node's config, to match the other nodes. */
      without?: Texts;
      role: NodeSpec['role'];
      /** The commands for recreating the volume manually. */
      procedure: Texts;
      /** A partition to delete even if it matches the declaration. */
      partition?: string;
      /** The file does not declare the volume any more. */
      isLeft?: true;
      keepsNode?: true;
      /** The type of the old volume, if the new one has another. */
      formerType?: string;
      /** The old volume is alone on its disk, which is wiped as a whole. */
      wipesDisk?: true;
      /** The disk of the new partition, if that is not the disk of the old one. */
      movesTo?: string;
      /** Why the step refuses to run. */
      blockedBy?: string;
      lacksRoom?: true;
    }
>;

export const remakeVolume = defineStep<RemakeStep>({
  kind: 'remake-volume',
  scope: 'node',
  reads: ['stage', 'volumes', 'config', 'disks', 'identity'],
  deadlineMs: 10 * 60_000,
  sendsConfig: 'volumes',
  settles: (step, { document }) => step.args.document === document,
  traits: (step) => ({
    takesVolumeDown: true,
    makesVolumes: true,
    ...traitsOfRemake(step),
    takesNodeDown: false,
    ...(step.args.blockedBy === undefined && {
      changesMounts: { releases: [step.args.volume], wipesDevice: step.args.formerType !== 'directory' },
    }),
  }),
  outcome,
  describe: (step) =>
    step.args.isLeft === true
      ? `drop the partition of ${step.args.volume} on ${step.node}`
      : `erase and recreate ${step.args.volume} on ${step.node}`,
  obstacles,
  judge: (step, observation) => refusal(step) ?? judgeRecreated(step, nodeIn(observation, step.node)),
  action: {
    admit: (step, observation) => admitOn(step, nodeIn(observation, step.node)),
    run: (step, context) => changeNode(step, context, (node) => remake(step, context, node)),
  },
});

/** Recreates EPHEMERAL, which takes the whole node down. */
export const relayoutNode = defineStep<RemakeStep>({
  kind: 'relayout-node',
  scope: 'node-and-control-planes',
  reads: ['stage', 'bootId', 'volumes', 'config', 'etcd', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 45 * 60_000,
  settles: (step, { document }) => step.args.document === document,
  traits: (step) => ({ ...traitsOfRemake(step), makesVolumes: true, rebootsAlone: true }),
  outcome,
  describe: (step) => `erase and recreate EPHEMERAL on ${step.node}`,
  obstacles,
  judge: (step, observation, before) =>
    refusal(step) ?? judgeNodeRecovered(step, nodeIn(observation, step.node), before),
  action: {
    settleMs: 60_000,
    admit: admitRelayout,
    run: (step, context) => changeNode(step, context, (node) => reset(step, context, node)),
  },
});

function documentsOf({ args }: RemakeStep): VolumeDocuments {
  return { documents: [args.document], without: args.without };
}

function traitsOfRemake({ args }: RemakeStep): Traits {
  const common = { wipes: { volumes: [args.volume], disks: [] }, mayBreakAddons: true };
  return args.blockedBy === undefined
    ? { ...common, destroys: args }
    : { ...common, isOnlyShown: true, takesNodeDown: false };
}

const MAKE_ROOM =
  'Make it smaller, or use another disk. Or shrink a volume next to it in the same edit, which erases and recreates both.';

/** Why the step is blocked, with the manual commands as the hint. */
function obstacles({ node, args: { volume, blockedBy, lacksRoom, procedure } }: RemakeStep): readonly Obstacle[] {
  if (blockedBy === undefined) return [];
  const message = `${volume} on ${node} cannot be recreated: ${blockedBy}`;
  if (lacksRoom === true) return [{ message, hint: MAKE_ROOM }];

  return [{ message, hint: procedure.length > 0 ? procedureText(procedure) : undefined }];
}

function procedureText(procedure: Texts): string {
  if (!procedure.every((line) => line.startsWith('ichor '))) return `By hand: ${procedure.join(' · ')}`;

  return `Run ${procedure.map((line) => `\`${line}\``).join(', then ')}. That keeps the cluster and the user volumes.`;
}

function refusal(step: RemakeStep): Judgement | undefined {
  const [obstacle] = obstacles(step);
  return obstacle && { kind: 'failed', code: 'refused', ...obstacle };
}

function judgeRecreated(step: RemakeStep, node: NodeObservation | undefined): Judgement {
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const { volumes, config } = node.facts;
  if (volumes.kind === 'unread') return pending(`the volumes of ${step.node} (${volumes.why})`);
  if (config.kind === 'unread') return pending(`the config of ${step.node} (${config.why})`);

  const volume = volumes.value.find(({ id }) => id === step.args.volume);
  if (step.args.isLeft === true)
    return volume === undefined
      ? done(`${step.args.volume} was deleted`)
      : due(`the partition of ${step.args.volume} on ${step.node} to be gone`, IN_USE);

  const isDeclared = !differsIn(config.value, documentsOf(step));
  if (volume === undefined || volume.phase === 'undeclared' || !isDeclared)
    return due(`${step.args.volume} on ${step.node} to be recreated`, IN_USE);

  const { formerType, partition } = step.args;
  const isOld = formerType === undefined && partition !== undefined && volume.partition === partition;
  if (isOld || (volume.phase === 'ready' && whyNotAsDeclared(volume, wantedIn(step)) !== undefined))
    return due(`${step.args.volume} on ${step.node} to be unmounted`, IN_USE);

  return judgeVolume(step, volume, volumes.value);
}

function judgeNodeRecovered(step: RemakeStep, node: NodeObservation | undefined, before?: Observation): Judgement {
  if (node?.reached.kind === 'maintenance') return cameUpWithoutConfig(node.node);

  const judgement = judgeRecreated(step, node);
  if (node === undefined) return judgement;
  if (judgement.kind === 'pending' && hasRebooted(node, before)) return afterReboot(step, node, judgement.waitingFor);
  if (judgement.kind !== 'done') return judgement;

  // Accept a cordon, since the plan did not record whether the node had one.
  const place = { isVoter: step.args.role === 'controlplane', isReady: true, mayWaitForCni: true, isCordoned: true };
  return checkRecovered(node, place) ?? judgement;
}

/** Judges the step after the reboot, without ever sending a second reset. If a reset fails, Talos reboots the node unchanged. */
function afterReboot(step: RemakeStep, { node, facts }: NodeObservation, waitingFor: string): Judgement {
  const volume = valueOf(facts.volumes)?.find(({ id }) => id === step.args.volume);
  if (volume?.phase !== 'ready' || !mustBeErased(volume, step)) return pending(waitingFor);

  const message = `${node} has rebooted and still has ${volume.id} as before, so it was not wiped`;
  return {
    kind: 'failed',
    code: 'failed',
    message,
    hint: 'A step of the reset failed. The machine console shows which step.',
  };
}

export function admitOn(step: NodeStep, node: NodeObservation | undefined): Admission {
  if (node?.reached.kind !== 'secure') return wait(`${step.node} to answer`);
  if (valueOf(node.facts.stage)?.stage !== 'running') return wait(`${step.node} to be running`);
  return GO;
}

function admitRelayout(step: RemakeStep, observation: Observation): Admission {
  const node = nodeIn(observation, step.node);
  const own = admitOn(step, node);
  if (own.kind === 'wait' || node === undefined) return own;
  const kubernetes = valueOf(node.facts.kubernetesNode);
  if (kubernetes == null || !(kubernetes.ready || kubernetes.waitsForCni)) return wait(readyWait(node));
  return step.args.role === 'controlplane' ? admitWithVoters(step, observation) : GO;
}

/**
 * Unmounts the volume, drops its partition and has Talos recreate it. Each call reads the progress from the node. A volume that Talos cannot
 * unmount is left intact.
 */
async function remake(step: RemakeStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const id = step.args.volume;
  const volume = await findVolume(node, id);
  if (volume === undefined || !mustBeErased(volume, step)) return sendVolumeDocuments(node, context, documentsOf(step));

  // Skip the storage check once the volume is unmounted, since its own absence would fail the check.
  const why = volume.phase === 'ready' ? await whyStorageNeedsIt(step, context) : undefined;
  if (why !== undefined) return { kind: 'retry', why: `the cluster to tolerate losing ${id}: ${why}` };

  const retry = await guardMounts(step, context);
  if (retry !== undefined) return retry;

  await releaseVolume(node, context.clock, { id, document: step.args.document, erases: deviceToErase(step, volume) });
  return { kind: 'retry', why: `the ${step.args.formerType ?? 'partition'} of ${id} on ${node.name} to be gone` };
}

/** Undefined for a directory, which Talos has no call to delete. */
function deviceToErase({ node, args }: RemakeStep, { id, location, disk }: ObservedVolume): Release['erases'] {
  if (args.formerType === 'directory') return undefined;
  if (args.wipesDisk === true && disk !== undefined) return { path: disk, dropPartition: false };
  if (location !== undefined && location !== disk) return { path: location, dropPartition: true };
  throw new IchorError('refused', `${id} on ${node} does not have its own partition`, {
    hint: `Wipe a whole disk by hand: \`ichor talosctl ${shellWord(node)} -- wipe disk DISK\`.`,
  });
}

/** Runs the same storage gate as a node disruption, since the volume may hold the last complete replica. */
export async function whyStorageNeedsIt(step: NodeStep, context: StepContext): Promise<string | undefined> {
  const { cluster, confirmed, kubernetes, observation, signal } = context;
  const isAlone = cluster.nodes.length === 1 && !hasOtherNodes(observation);
  const objects = kubernetes?.()?.objects;
  if (objects === undefined || isAlone) return undefined;

  return whyStorageWaits(objects, { skips: storageSkippedBefore(step, confirmed), now: observation.at, signal }).catch(
    (reason: unknown) => {
      signal.throwIfAborted();
      return messageOf(reason);
    },
  );
}

/** Drains the node, removes its etcd member if any, wipes the volume and reboots. */
async function reset(step: RemakeStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const id = step.args.volume;
  const volume = await findVolume(node, id);
  if (volume === undefined || !mustBeErased(volume, step))
    return { kind: 'retry', why: `${id} on ${node.name} to be observed again` };

  await sendVolumeDocuments(node, context, documentsOf(step));
  const clearing = await context.clearNode();
  if (clearing.kind === 'retry') return clearing;

  const request = { graceful: true, reboot: true, partitions: [{ label: id, wipe: true }] };
  const { actorId } = await node.session.reset(request, node.options);
  return followSequence(node, { name: 'reset', actorId });
}

/** True if the step names this partition, or the volume differs from its declaration. */
function mustBeErased(volume: ObservedVolume, step: RemakeStep): boolean {
  // The consent covers only the old form, and no partition of the same name that was left earlier.
  if (step.args.formerType !== undefined) return storedType(volume) === step.args.formerType;
  if (volume.partition !== undefined && volume.partition === step.args.partition) return true;
  if (volume.sizeBytes === undefined || volume.disk === undefined) return false;
  return whyNotAsDeclared(volume, wantedIn(step)) !== undefined;
}

function outcome({ args }: RemakeStep): Outcome {
  const verb = args.isLeft === true ? 'delete' : 'recreate';
  const goal = `${verb} ${args.volume} on NODES`;
  if (args.blockedBy !== undefined) return { goal, does: [`${verb} ${args.volume} by hand (${args.blockedBy})`] };
  const form = args.formerType === undefined ? '' : ` as a ${args.type}`;
  const erase = `erase and ${verb} ${args.volume}${form}${args.movesTo === undefined ? '' : ` on ${args.movesTo}`}`;
  return { goal, does: args.keepsNode === true ? [erase] : ['drain', erase, 'reboot'] };
}
