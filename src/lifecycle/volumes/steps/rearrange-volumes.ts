/**
 * Moves space between volumes of one disk. They are dropped in one step, so that all their PVCs are saved and all are unmounted before the
 * first is erased. Each is then created alone, since the order decides where Talos puts it.
 */
import { joinWithAnd } from '../../../base/node-names.ts';
import { nodeIn, valueOf, type Observation, type ObservedVolume } from '../../../observe/facts/observation.ts';
import { readVolumes } from '../../../observe/facts/volumes.ts';
import { guardMounts, type MountArguments } from '../../core/runner/mount-guard.ts';
import { changeNode, type OpenNode } from '../../core/step/change-node.ts';
import type { ActionOutcome, StepContext } from '../../core/step/step-context.ts';
import { defineStep, done, due, pending, type Judgement } from '../../core/step/step-kind.ts';
import type { Erasure, NodeStep, Texts } from '../../core/step/step.ts';
import { IN_USE, releaseVolume } from '../release-volume.ts';
import { differsIn, sendVolumeDocuments, type VolumeDocuments } from '../volume-documents.ts';
import type { VolumeArguments } from '../volume-needs.ts';
import { admitOn, whyStorageNeedsIt } from './remake-volume.ts';
import { judgeVolume } from './volume-ready.ts';

/** The three lists have the same order. A partition is named by its UUID, so a new volume of the same name is never taken for it. */
type DropStep = NodeStep<MountArguments & Erasure & { volumes: Texts; documents: Texts; partitions: Texts }>;

type CreateStep = NodeStep<VolumeArguments & { without?: Texts }>;

export const dropVolumes = defineStep<DropStep>({
  kind: 'drop-volumes',
  scope: 'node',
  reads: ['stage', 'volumes', 'config', 'disks', 'identity'],
  deadlineMs: 10 * 60_000,
  sendsConfig: 'volumes',
  traits: ({ args }) => ({
    takesVolumeDown: true,
    takesNodeDown: false,
    mayBreakAddons: true,
    destroys: args,
    wipes: { volumes: args.volumes, disks: [] },
    changesMounts: { releases: args.volumes, wipesDevice: true },
  }),
  outcome: ({ args }) => ({
    goal: `recreate ${joinWithAnd(args.volumes)} on NODES`,
    does: [`erase ${joinWithAnd(args.volumes)}`],
  }),
  describe: ({ node, args }) => `drop the partitions of ${joinWithAnd(args.volumes)} on ${node}`,
  judge: judgeDropped,
  action: {
    admit: (step, observation) => admitOn(step, nodeIn(observation, step.node)),
    run: (step, context) => changeNode(step, context, (node) => drop(step, context, node)),
  },
});

export const createVolume = defineStep<CreateStep>({
  kind: 'create-volume',
  scope: 'node',
  reads: ['stage', 'volumes', 'config', 'identity'],
  deadlineMs: 10 * 60_000,
  sendsConfig: 'volumes',
  settles: (step, { document }) => step.args.document === document,
  traits: () => ({ makesVolumes: true }),
  outcome: ({ args }) => ({ does: [`recreate ${args.volume}`] }),
  describe: ({ node, args }) => `create ${args.volume} on ${node}`,
  judge: judgeCreated,
  action: {
    admit: (step, observation) => admitOn(step, nodeIn(observation, step.node)),
    run: (step, context) => changeNode(step, context, (node) => sendVolumeDocuments(node, context, documentsOf(step))),
  },
});

function judgeDropped(step: DropStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const { volumes } = node.facts;
  if (volumes.kind === 'unread') return pending(`the volumes of ${step.node} (${volumes.why})`);

  const left = oldVolumes(step, volumes.value).map(({ id }) => id);

  return left.length === 0
    ? done(`${joinWithAnd(step.args.volumes)} were deleted`)
    : due(`${joinWithAnd(left)} on ${step.node} to be gone`, IN_USE);
}

function oldVolumes({ args }: DropStep, volumes: readonly ObservedVolume[]): readonly ObservedVolume[] {
  return volumes.filter(({ id, partition = '' }) => args.volumes.includes(id) && args.partitions.includes(partition));
}

/** Each call reads the progress from the node. */
async function drop(step: DropStep, context: StepContext, node: OpenNode): Promise<ActionOutcome | void> {
  const { volumes: ids, documents } = step.args;
  const left = oldVolumes(step, await readVolumes(node.session, node.options));
  if (left.length === 0) return undefined;

  // Skip the storage check once a volume is unmounted, since its own absence would fail the check.
  const isUntouched = left.length === ids.length && left.every(({ phase }) => phase === 'ready');
  const why = isUntouched ? await whyStorageNeedsIt(step, context) : undefined;
  if (why !== undefined) return { kind: 'retry', why: `the cluster to tolerate losing ${joinWithAnd(ids)}: ${why}` };

  const retry = await guardMounts(step, context);
  if (retry !== undefined) return retry;

  const releases = left.map(({ id, location }) => ({
    id,
    document: documents[ids.indexOf(id)] ?? '',
    erases: location === undefined ? undefined : { path: location, dropPartition: true },
  }));

  return releaseVolume(node, context.clock, ...releases);
}

function documentsOf({ args }: CreateStep): VolumeDocuments {
  return { documents: [args.document], without: args.without };
}

function judgeCreated(step: CreateStep, observation: Observation): Judgement {
  const node = nodeIn(observation, step.node);
  if (node?.reached.kind !== 'secure') return pending(`${step.node} to answer`);

  const volumes = valueOf(node.facts.volumes);
  const config = valueOf(node.facts.config);
  if (volumes === undefined || config === undefined) return pending(`the volumes and the config of ${step.node}`);

  const volume = volumes.find(({ id }) => id === step.args.volume);
  if (volume === undefined || volume.phase === 'undeclared' || differsIn(config, documentsOf(step)))
    return due(`${step.args.volume} on ${step.node} to be created`);

  return judgeVolume(step, volume, volumes);
}
