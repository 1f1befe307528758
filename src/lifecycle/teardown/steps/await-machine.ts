/** The steps around the wipes of `ichor rebuild` and `ichor destroy`: the wait before them, and the new cluster after them. */
import { nodeIn, valueOf, type NodeObservation } from '../../../observe/facts/observation.ts';
import { NO_OUTCOME } from '../../core/step/outcome.ts';
import { acceptsConfigChanges } from '../../core/step/repairs.ts';
import { defineStep, done, due, pending } from '../../core/step/step-kind.ts';
import type { ClusterStep, NodeStep, Step, Texts } from '../../core/step/step.ts';
import { isOff } from '../../vms/index.ts';
import { removeMarks } from '../rebuild-marks.ts';

/** `charts` are those of the bootstrap chain, and `origins` has the commit or file of each. */
type BuildStep = Step<{ talos: string; kubernetes: string; upgrades?: Texts; charts?: Texts; origins?: Texts }>;

/** True once the facts needed to plan the wipe are read: what the machine would lose, and whether it has a rebuild mark. */
export function isSettled(seen: NodeObservation): boolean {
  const { reached, facts } = seen;
  const needed = reached.kind === 'secure' ? [facts.config, facts.bootId, facts.volumes] : [];
  if (![facts.disks, facts.systemDisk, ...needed].every(({ kind }) => kind === 'read')) return false;
  return reached.kind === 'maintenance' || (reached.kind === 'secure' && acceptsConfigChanges(seen));
}

/** Waits for an unreachable machine before anything is wiped. It may be rebooting after a wipe, or installing for an interrupted rebuild. */
export const awaitMachine = defineStep<NodeStep<{ hint: string; maySwitchOff: boolean }>>({
  kind: 'await-machine',
  scope: 'node',
  reads: ['stage', 'config', 'bootId', 'volumes', 'disks', 'systemDisk', 'virtualMachine'],
  // Allows for an install and slow server firmware.
  deadlineMs: 30 * 60_000,
  traits: () => ({ preparesPlan: true }),
  describe: ({ node }) => `wait until ${node} answers`,
  outcome: () => ({ does: ['wait for an answer, then plan its wipe'] }),
  judge({ node, args }, observation) {
    const seen = nodeIn(observation, node);
    // An earlier run's reset may have powered the machine off.
    const isGone = seen?.reached.kind === 'unreachable' && (args.maySwitchOff || isOff(seen));
    if (isGone) return { kind: 'replan', why: 'it is off' };
    if (seen === undefined || seen.reached.kind === 'unreachable') return pending(`${node} to answer`, args.hint);
    if ('why' in seen.reached) return { kind: 'replan', why: seen.reached.why };
    if (isSettled(seen)) return done(`answers at ${seen.reached.address}`);

    return pending(`${node} to finish ${valueOf(seen.facts.stage)?.stage ?? 'its start'}`, args.hint);
  },
});

/** Removes an earlier rebuild's marks, which would make the next run mistake a half-wiped cluster for a rebuilt one. */
export const removeRebuildMarks = defineStep<ClusterStep<{ nodes: Texts }>>({
  kind: 'remove-rebuild-marks',
  scope: 'node',
  reads: [],
  deadlineMs: 60_000,
  describe: () => 'remove the marks of an unfinished rebuild',
  outcome: () => NO_OUTCOME,
  // A completed call is proof enough, since the action reads each node's config back.
  judge: (step, _observation, _before, accepted = 0) =>
    accepted > 0 ? done('no node has a rebuild mark') : due(step.waitingFor),
  action: { run: ({ args }, context) => removeMarks(context, args.nodes).then(() => ({ kind: 'accepted' })) },
});

/** A placeholder for the reinstall, so that the user approves it together with the wipes. The next round plans the real steps like `apply`. */
export const buildAnew = defineStep<BuildStep>({
  kind: 'build-anew',
  scope: 'node',
  reads: [],
  deadlineMs: 60_000,
  traits: ({ node }) => ({ announcesCluster: node === undefined }),
  describe: (step) => `${buildText(step)}${step.node === undefined ? '' : ` on ${step.node}`}`,
  outcome: (step) => ({
    does: [
      buildText(step),
      ...(step.args.upgrades ? [`upgrade the existing Talos install on ${step.args.upgrades.join(', ')}`] : []),
    ],
    charts: step.args.charts?.map((title, index) => ({ title, origin: step.args.origins?.[index] ?? '' })),
    change: 'add',
  }),
  judge: () => ({ kind: 'replan', why: 'the wipe is complete' }),
});

function buildText({ node, args }: Step<{ talos: string; kubernetes: string }>): string {
  return node === undefined
    ? `create a new cluster with Talos ${args.talos} and Kubernetes ${args.kubernetes}`
    : `set up Talos ${args.talos}, join the cluster`;
}
