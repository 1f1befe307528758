/** Runs a node's backup job outside its schedule: on request, when the feature is turned on, and when the repository moves. */
import { IchorError } from '../../../base/errors.ts';
import { resticPathOf, VOLUME_BACKUP, volumeRepositoryOf } from '../../../catalog/features/volume-backup.ts';
import type { LocalPathClaim } from '../../../kubernetes/volumes/local-path-claims.ts';
import { nodeObjectName, registeredNode } from '../../../observe/facts/kubernetes-nodes.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Finding } from '../../../spec/finding.ts';
import { coverageOf } from '../../../spec/volume-backup.ts';
import type { Draft, PlanInput } from '../../core/step/draft.ts';
import { defineStep, done, due, onlyWaits } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';
import { runBackupJob } from '../../core/step/volume-task.ts';

export const backUpNow = defineStep<NodeStep<{ isAwaited: boolean }>>({
  kind: 'back-up-volumes',
  scope: 'control-planes',
  reads: [],
  readsKubernetes: true,
  deadlineMs: 24 * 60 * 60_000,
  traits: () => ({ isRoutine: true }),
  describe: ({ node, args }) => `${args.isAwaited ? 'back up' : 'start the first backup of'} the PVCs on ${node}`,
  judge: (step, _observation, _before, accepted = 0) =>
    accepted > 0
      ? done(step.args.isAwaited ? 'backed up its PVCs' : 'started the first backup of its PVCs')
      : due(step.waitingFor),
  action: {
    async run({ node, args }, context) {
      const isReady = registeredNode(node, context.observation)?.ready !== false;
      const why = isReady || !args.isAwaited ? await runBackupJob(node, args, context) : 'the node is not Ready';
      if (why === undefined) return { kind: 'accepted' };

      throw new IchorError('failed', `the backup of the PVCs on ${node} failed: ${why}`, {
        hint: 'Fix the cause, and run `ichor backup --volumes`.',
      });
    },
  },
});

export function hasCoveredClaim(node: string, claims: readonly LocalPathClaim[], input: PlanInput): boolean {
  const host = nodeObjectName(node, input.observation);

  return claims.some((claim) => claim.host === host && coverageOf(input.cluster, node, claim) === 'covered');
}

/** A repository that is new to the cluster gets a backup at once. After a move the run waits for it, since the old store may go next. */
export function planFirstBackups(draft: Draft): readonly Finding[] {
  const { cluster, observation } = draft.input;
  const { claims = [], former, isInstalled } = observation.newVolumeRepository ?? {};
  const own = draft.steps.filter(
    ({ id }) => /^(install|try)-addon\//.test(id) && id.endsWith(`/${VOLUME_BACKUP.name}`),
  );
  if (!isInstalled && !own.some((step) => step.kind === 'install-addon' && !onlyWaits(step))) return [];

  for (const { name: node } of cluster.nodes)
    if (hasCoveredClaim(node, claims, draft.input) && registeredNode(node, observation)?.ready === true)
      backUpNow.add(draft, {
        node,
        args: { isAwaited: former !== undefined },
        because: 'the repository has no backup of the current files',
        waitsFor: own.map(({ id }) => id),
        waitingFor: `the backup of the PVCs on ${node}`,
        estimateMs: former === undefined ? 1_000 : 60_000,
      });

  if (former === undefined) return [];

  const { to = '', s3 } = cluster.backup ?? {};
  const wanted = resticPathOf(volumeRepositoryOf(cluster.name, to));
  const placeText = (path: string, endpoint: string | undefined): string =>
    `s3://${path}${endpoint === undefined ? '' : ` at ${endpoint}`}`;

  return [
    {
      ...byRule('volume-backups-move'),
      message: `the PVCs are now backed up to ${placeText(wanted, s3?.endpoint)}, and their earlier backups stay in ${placeText(former.path, former.endpoint)}`,
      hint: 'Ichor reads only the new backup location. To keep using the earlier backups, copy them there before this run. restic can also read them where they are, with the same password (docs/guide/volume-restore.md).',
    },
  ];
}
