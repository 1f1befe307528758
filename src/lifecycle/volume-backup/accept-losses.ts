/** `skip:volume-restore`: records that PVCs go on without the files that they have lost. No backup is deleted. */
import { posix } from 'node:path';
import {
  historiesOf,
  parseHistoryMark,
  unrestoredHistory,
  withoutAccepted,
  type HistoryMark,
} from '../../backup/volumes/histories.ts';
import { IchorError } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { namespacedName } from '../../kubernetes/kinds/fields.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { CLAIMS } from '../../kubernetes/kinds/storage.ts';
import { listLocalPathClaims } from '../../kubernetes/volumes/local-path-claims.ts';
import {
  NO_LOSSES,
  readVolumeLosses,
  writeVolumeLosses,
  type LostFiles,
} from '../../kubernetes/volumes/volume-losses.ts';
import { nodeIn } from '../../observe/facts/observation.ts';
import { deadVolumeAt } from '../../observe/facts/working-volumes.ts';
import { coverageOf } from '../../spec/volume-backup.ts';
import { nodeOfHost } from '../core/step/claim-places.ts';
import { defineStep } from '../core/step/step-kind.ts';
import type { ClusterStep, Texts } from '../core/step/step.ts';
import { serverOf } from '../core/step/volume-task.ts';
import { readFolder, type KnownClaims } from './known-claims.ts';
import { ACTS_ONCE } from './steps/restore-steps.ts';

/** It runs when no other step is left, so a run that fails before its wipe accepts nothing. */
export const acceptLosses = defineStep<ClusterStep<{ claims: Texts }>>({
  ...ACTS_ONCE,
  kind: 'accept-losses',
  reads: ['volumes', 'disks'],
  scope: 'all',
  deadlineMs: 5 * 60_000,
  traits: () => ({ takesOwnRound: true }),
  describe: ({ args }) =>
    `accept that ${args.claims.join(', ')} ${args.claims.length === 1 ? 'is' : 'are'} not restored`,
  outcome: ({ args }) => ({
    does: args.claims.map((claim) => `leave ${claim} without its previous files, and keep its backups`),
    goal: `accept the loss of ${counted(args.claims.length, 'PVC')}`,
  }),
  action: {
    async run({ args }, context) {
      const { signal } = context;
      const server = serverOf(context);
      const [backups = [], bound, { due, accepted } = NO_LOSSES] = await Promise.all([
        context.volumeBackups?.list(signal).catch(asFailure),
        listLocalPathClaims(server, { signal }),
        readVolumeLosses(server, { signal }),
      ]);

      const known = { tools: context, input: context, signal, backups, bound, accepted };
      const lost = (await Promise.all(args.claims.map((claim) => readUnaccepted(claim, known)))).flat();
      const kept = accepted.filter(
        ({ history }) => backups.some((one) => one.history === history) && !lost.some((one) => one.history === history),
      );

      const losses = { due: due.filter(({ claim }) => !args.claims.includes(claim)), accepted: [...kept, ...lost] };
      await writeVolumeLosses(server, losses, { signal });

      return { kind: 'accepted', evidence: 'recorded that the restore was skipped' };
    },
  },
});

/** The engine would take an unreachable store for a lost reply of the cluster, and try again. */
function asFailure(reason: unknown): never {
  if (!(reason instanceof IchorError)) throw reason;

  throw new IchorError('failed', `the loss cannot be recorded: ${reason.message}`, {
    hint: 'Run `ichor apply --confirm skip:volume-restore` when the backups can be listed.',
    cause: reason,
  });
}

/** The existing PVCs that have lost their files, without anybody accepting it. */
export async function findUnacceptedLosses(known: KnownClaims): Promise<Texts> {
  const { tools, signal, backups = [] } = known;
  const present = await listKind(serverOf(tools), CLAIMS, { signal });
  const claims = present.map(namespacedName).filter((claim) => backups.some((backup) => backup.claim === claim));

  const lost = await Promise.all(claims.map((claim) => readUnaccepted(claim, known)));
  return [...new Set(lost.flat().map(({ claim }) => claim))].toSorted();
}

/** The histories that the PVC's directory lacks. Empty if it cannot be read, since its files may then still be there. */
async function readUnaccepted(claim: string, known: KnownClaims): Promise<readonly LostFiles[]> {
  const { input, backups = [], bound = [], accepted } = known;
  const volume = bound.find((one) => one.claim === claim);
  const node = volume && nodeOfHost(volume.host, input);
  let mark: HistoryMark | undefined;

  if (volume !== undefined && node !== undefined) {
    const isDead = deadVolumeAt(volume.path, nodeIn(input.observation, node)?.facts) !== undefined;
    const folder = isDead ? undefined : await readFolder(node, volume.path, known);
    if (folder === undefined || coverageOf(input.cluster, node, volume) === 'excluded') return [];

    mark = folder.kind === 'files' ? parseHistoryMark(folder.mark) : undefined;
  }

  const histories = withoutAccepted(historiesOf(backups, claim), accepted, volume && posix.basename(volume.path));
  if (unrestoredHistory(histories, mark) === undefined) return [];

  return histories
    .filter(({ id, isReplaced }) => !isReplaced && id !== mark?.history)
    .map(({ id, newest }) => ({ claim, history: id, after: newest.takenAt }));
}
