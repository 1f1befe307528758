/** Defines the only step that backs up etcd during a run. */
import { MissingKeyError } from '../../../backup/missing-key.ts';
import { IchorError } from '../../../base/errors.ts';
import { controlPlanes } from '../../../spec/model.ts';
import type { SnapshotOccasion } from '../../../store/snapshots.ts';
import { saveNewestDatabase, saveSnapshot, type DatabaseSaveOptions, type SaveFailure } from './save-database.ts';
import type { StepContext } from '../step/step-context.ts';
import { confirmText } from '../consent/consent.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { definePrecaution } from './precaution.ts';
import { GO, wait } from '../step/step-kind.ts';
import type { ClusterStep, Texts } from '../step/step.ts';
import type { BackupOccasion } from '../step/traits.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export type SaveEtcdArguments = {
  occasion: BackupOccasion;
  /**
   * The nodes that are about to lose their data. It is absent if etcd survives, in which case any member will
   * do.
   */
  holders?: Texts;
  /** The plan's consents already accept the loss of an unreadable database. */
  mayBeUnreadable?: true;
  /** The file to write, which this run then restores. It defaults to a new backup. */
  into?: string;
  /** The backup is the last step of a rotation. If just the backup fails, the rotation must not be repeated. */
  isLast?: true;
  /** The only control plane reboots unattended, and may not come back. */
  mustOutliveNode?: true;
};

const OCCASIONS: Readonly<Record<BackupOccasion, SnapshotOccasion>> = {
  routine: { isResumed: false },
  resumed: { isResumed: true },
  wipe: { isBeforeWipe: true },
  recovery: { isBeforeRecovery: true },
};

export const saveEtcd = definePrecaution<ClusterStep<SaveEtcdArguments>>({
  kind: 'save-etcd',
  describe: () => 'save the etcd database',
  outcome: ({ args }) =>
    args.isLast
      ? { does: ['take an etcd backup'] }
      : {
          does: [],
          before: args.occasion === 'recovery' ? 'a backup of the current etcd data' : 'an etcd backup',
        },
  admit: ({ args }, { nodes }) =>
    args.holders !== undefined || nodes.some(isVoter) ? GO : wait('a healthy member of etcd'),
  async run({ args }, context) {
    const { cluster, reach, signal } = context;
    const nodes = args.holders ?? controlPlanes(cluster).map(({ name }) => name);
    const saving = { reach, nodes, signal, save: writerFor(args, context) };
    const path = await (args.holders === undefined
      ? saveSnapshot(
          saving,
          args.isLast
            ? 'Only this backup is missing. Commit the secrets bundle, and run `ichor backup`.'
            : 'Fix the cause, and run this again.',
        )
      : saveBeforeErasure(saving, args, context));
    if (path === undefined) return 'continuing without a backup, as you confirmed';

    context.noteSaved?.({ what: 'etcd backup', path });
    return `etcd backup saved as ${path}`;
  },
});

function writerFor(
  { occasion, into, mustOutliveNode }: SaveEtcdArguments,
  { snapshots, snapshot }: StepContext,
): DatabaseSaveOptions['save'] {
  if (into === undefined)
    return (chunks) => snapshots.save(chunks, { ...OCCASIONS[occasion], ...(mustOutliveNode && { mustOutliveNode }) });
  // The step `verify-backup` reads this file back.
  return async (chunks) => {
    if (snapshot?.save === undefined) throw new IchorError('internal', `${into} cannot be written`);
    await snapshot.save(chunks);
    return into;
  };
}

/** Rejects unless the newest data is saved or the user has waived the backup of each possibly newer database. */
async function saveBeforeErasure(
  saving: DatabaseSaveOptions,
  args: SaveEtcdArguments,
  { observation, confirmed, report, signal }: StepContext,
): Promise<string | undefined> {
  const isWaived = (node: string): boolean => confirmed.has(`skip:backup/${node}`);
  const onUnsaved = ({ node, why, isUnreadable }: SaveFailure): void => {
    const message = `the etcd database of ${node} could not be saved (${why})`;
    if (args.into !== undefined && saving.nodes.length === 1)
      throw new IchorError('failed', message, {
        hint: `${NOTHING_CHANGED} Run this again, or specify an existing snapshot with \`--snapshot\`.`,
      });

    if (isWaived(node) || (isUnreadable && args.mayBeUnreadable)) return report(`warning: ${message}`, 'notice');

    throw new IchorError(args.occasion === 'recovery' ? 'refused' : 'failed', message, {
      hint: `Nothing was wiped. Fix the cause and run this again. To continue without a backup, add ${confirmText([`skip:backup/${node}`])}.`,
    });
  };

  // All healthy voters have the same data, so one of them stands for all.
  const voters = saving.nodes.filter((name) => observation.nodes.some((seen) => seen.node === name && isVoter(seen)));
  const voter = voters.find(isWaived) ?? voters[0];

  try {
    const streamed = await saveSnapshot({ ...saving, nodes: voters }, '').catch((reason: unknown) => {
      if (signal.aborted || reason instanceof MissingKeyError) throw reason;
      return undefined;
    });
    const nodes = voter === undefined ? saving.nodes : [voter];
    return streamed ?? (await saveNewestDatabase({ ...saving, nodes }, onUnsaved))?.path;
  } catch (reason) {
    if (!(reason instanceof MissingKeyError)) throw reason;
    if (!saving.nodes.some(isWaived))
      throw new IchorError('failed', reason.message, {
        hint: `Nothing was wiped, because the control planes may have the last copy of that key. ${reason.hint} To give up the Secrets, add ${confirmText([`skip:backup/${voter ?? saving.nodes[0]}`])}.`,
      });

    report(`warning: ${reason.message}`, 'notice');
    return undefined;
  }
}
