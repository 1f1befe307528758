/** Finds the data that `ichor recover` starts etcd from: the named file, or else the newest database of the survivors. */
import type { DatabaseFile, WholeDatabase } from '../../backup/database-file.ts';
import { timeText } from '../../backup/names.ts';
import { IchorError } from '../../base/errors.ts';
import { inspectDatabases, type DatabaseSaveOptions } from '../core/precautions/save-database.ts';
import { hasEtcd, hiddenEtcdText, isResetting, mayHideEtcd } from '../../observe/facts/node-state.ts';
import type { Observation } from '../../observe/facts/observation.ts';
import { etcdOf } from '../../observe/inventory/etcd.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

interface RecoverySource {
  /** The result of verifying the etcd database that will be restored. */
  readonly look: WholeDatabase;
  readonly isUnsaved?: boolean;
}

/** Reads a survivor's database without storing it, so that a dry run can run every check. Rejects if there is no data or nothing to recover. */
export async function readRecoverySource(
  file: DatabaseFile,
  { observation, now }: PlanInput,
  access: Pick<DatabaseSaveOptions, 'reach' | 'signal'>,
): Promise<RecoverySource> {
  const database = await file.look();
  refuseRunningEtcd(observation);
  if (database?.kind === 'whole') return { look: database };
  if (database !== undefined)
    throw new IchorError('invalid-input', `${file.path} ${database.why}`, {
      hint: `${NOTHING_CHANGED} Specify another snapshot. To use the database that a control plane still has, specify a file that does not exist.`,
    });

  const nodes = survivorsIn(observation);
  if (nodes.length === 0) throw noDataError(file.path, observation);

  const problems: string[] = [];
  const [newest] = await inspectDatabases({ ...access, nodes }, ({ node, why }) =>
    problems.push(`the etcd database of ${node} could not be saved (${why})`),
  );
  if (newest !== undefined) return { look: { ...newest.database, takenAt: now, modifiedAt: now }, isUnsaved: true };

  throw new IchorError('failed', problems.join('; '), {
    hint: `${NOTHING_CHANGED} Run this again, or specify an existing snapshot with \`--snapshot\`.`,
  });
}

/** Describes the source of the recovered data, for the note below the plan. */
export function recoveryNote(path: string, { look, isUnsaved }: RecoverySource, observation: Observation): string {
  const survivors = survivorsIn(observation);
  const present = `The ${survivors.length === 1 ? '' : 'newest '}database of ${survivors.join(', ')}`;
  if (isUnsaved) return `${present} is saved as ${path} first.`;

  const age =
    look.takenAt === undefined
      ? `last modified on ${timeText(look.modifiedAt)} (the snapshot in it may be older)`
      : `saved on ${timeText(look.takenAt)}`;
  const others =
    survivors.length === 0
      ? ''
      : ` ${present} is saved on this computer first. To recover from that one, specify a file that does not exist.`;

  return `The data comes from ${path}, ${age}. Later writes are lost.${others}`;
}

function survivorsIn({ nodes }: Observation): readonly string[] {
  return nodes.filter((seen) => hasEtcd(seen) && !isResetting(seen)).map(({ node }) => node);
}

function refuseRunningEtcd(observation: Observation): void {
  const { liveEvidence, size } = etcdOf(observation);
  if (liveEvidence === undefined) return;

  const message =
    size > 0
      ? `${liveEvidence}, so there is nothing to recover`
      : `${liveEvidence}: a recovery would start a second etcd`;
  throw new IchorError('refused', message, {
    hint: `${NOTHING_CHANGED} While etcd has quorum, \`ichor apply\` brings back the other control planes, and \`ichor restore\` rolls etcd back to a backup. If a running control plane is missing from the cluster file, add it or switch it off for good.`,
  });
}

function noDataError(path: string, { nodes }: Observation): IchorError {
  const hiding = nodes.filter(mayHideEtcd).map(({ node }) => node);
  if (hiding.length > 0)
    return new IchorError('not-found', `${path} does not exist, and ${hiddenEtcdText(hiding)}`, {
      hint: `Send the machine config with \`ichor apply --node ${hiding.join(',')}\`, and interrupt that command when it waits for etcd. Then run this again.`,
    });

  if (nodes.every(({ facts }) => facts.etcd.kind === 'unread'))
    return new IchorError('unreachable', 'no control plane answers', {
      hint: `${NOTHING_CHANGED} \`ichor status\` shows the state of each control plane.`,
    });

  return new IchorError('not-found', `${path} does not exist, and no control plane has etcd data to save`, {
    hint: 'Specify an existing snapshot. Without one you can only start an empty cluster: `ichor apply`.',
  });
}
