/** Saves a control plane's etcd database, verifying it while streaming so that a truncated or damaged backup is never completed. */
import { MissingKeyError } from '../../../backup/missing-key.ts';
import { verified, verifySnapshot, type SnapshotOrigin, type WholeSnapshot } from '../../../backup/verify-snapshot.ts';
import { IchorError, messageOf } from '../../../base/errors.ts';
import type { StepTools } from '../step/step-context.ts';
import { openNode, type OpenNode } from '../step/change-node.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

export interface DatabaseSaveOptions extends Pick<StepTools, 'reach'> {
  readonly nodes: readonly string[];
  /** Stores the streamed database, and resolves with the path of the backup. */
  readonly save: (chunks: AsyncIterable<Uint8Array>) => Promise<string>;
  readonly signal: AbortSignal;
}

type DatabaseReadOptions = Omit<DatabaseSaveOptions, 'save'>;
type DatabaseConsumer<T> = (chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin, talos: string) => Promise<T>;
type Outcome<T> = { readonly value: T } | SaveFailure;

export interface SaveFailure {
  readonly node: string;
  readonly why: string;
  /** True if the node answers but has no intact database; false if the network or the backup storage failed. */
  readonly isUnreadable: boolean;
}

const ORIGINS = ['stream', 'file'] as const;
const ETCD_ANSWER_MS = 10_000;

/** Saves a snapshot from any member of a healthy etcd. Resolves with the path. */
export async function saveSnapshot(saving: DatabaseSaveOptions, otherwise: string): Promise<string> {
  const problems: string[] = [];
  for (const node of saving.nodes) {
    const saved = await withDatabase(saving, node, ['stream'], (...sent) => saving.save(verified(...sent)));
    if ('value' in saved) return saved.value;
    problems.push(`${node}: ${saved.why}`);
  }

  throw new IchorError('failed', `no etcd database could be saved: ${problems.join('; ')}`, {
    hint: `${NOTHING_CHANGED} ${otherwise}`,
  });
}

/**
 * Saves the newest database of an etcd without quorum, whose members may differ. Calls `onUnsaved`, which may throw, for each node that may
 * have newer data. Resolves with undefined if nothing was saved.
 */
export async function saveNewestDatabase(
  saving: DatabaseSaveOptions,
  onUnsaved: (unsaved: SaveFailure) => void,
): Promise<{ readonly node: string; readonly path: string } | undefined> {
  for (const { node } of await inspectDatabases(saving, onUnsaved)) {
    const saved = await withDatabase(saving, node, ORIGINS, (...sent) => saving.save(verified(...sent)));
    if ('value' in saved) return { node, path: saved.value };
    onUnsaved({ ...saved, isUnreadable: false });
  }
  return undefined;
}

/** Reads and verifies the database of each node without storing it. The newest comes first. */
export async function inspectDatabases(
  reading: DatabaseReadOptions,
  onUnread: (unread: SaveFailure) => void,
): Promise<readonly { readonly node: string; readonly database: WholeSnapshot }[]> {
  const found = [];
  for (const node of reading.nodes) {
    const read = await withDatabase(reading, node, ORIGINS, requireIntact);
    if ('value' in read) found.push({ node, database: read.value });
    else onUnread(read);
  }

  return found.toSorted((one, other) => other.database.revision - one.database.revision);
}

/** Saves a backup whatever state etcd is in. Calls `warn` if only leaderless members remain, since they may be far behind. */
export async function saveBestDatabase(saving: DatabaseSaveOptions, warn: (text: string) => void): Promise<string> {
  const states = await Promise.all(saving.nodes.map((node) => readMemberState(saving, node)));
  const current = saving.nodes.filter((_, index) => states[index] === 'current');
  if (current.length > 0) return saveSnapshot({ ...saving, nodes: current }, 'No backup was written.');

  const hint = 'No backup was written. `ichor status` shows the control planes.';
  if (states.every((state) => state === 'away'))
    throw new IchorError('unreachable', 'no control plane answers', { hint });

  const problems: string[] = [];
  const saved = await saveNewestDatabase(saving, ({ node, why }) => problems.push(`${node}: ${why}`));
  if (saved === undefined)
    throw new IchorError('failed', `no etcd database could be saved: ${problems.join('; ')}`, { hint });

  const unread = problems.length === 0 ? '' : ` Other control planes may have newer data (${problems.join('; ')}).`;
  warn(`etcd has no leader, so this backup holds the database of ${saved.node} alone.${unread}`);
  return saved.path;
}

async function readMemberState(saving: DatabaseSaveOptions, name: string): Promise<'current' | 'behind' | 'away'> {
  const node = await openNode(name, saving);
  if (node === undefined) return 'away';
  const status = await node.session.etcdStatus({ ...node.options, timeoutMs: ETCD_ANSWER_MS }).catch(() => undefined);
  saving.signal.throwIfAborted();
  return status !== undefined && status.leaderId !== 0n && !status.isLearner ? 'current' : 'behind';
}

async function requireIntact(chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin): Promise<WholeSnapshot> {
  const verdict = await verifySnapshot(chunks, origin);
  if (verdict.kind === 'whole') return verdict;
  throw new IchorError('failed', `the data that it sent ${verdict.why}`);
}

/** Reads a node's etcd database from the first of `origins` that works: a snapshot from etcd, or a copy of the database file. */
async function withDatabase<T>(
  saving: DatabaseReadOptions,
  name: string,
  origins: readonly SnapshotOrigin[],
  use: DatabaseConsumer<T>,
): Promise<Outcome<T>> {
  const node = await openNode(name, saving);
  if (node === undefined) return { node: name, why: 'it does not answer', isUnreadable: false };

  let isUnreadable = false;
  const problems: string[] = [];

  for (const origin of origins) {
    try {
      const { tag } = await node.session.version(node.options);
      return { value: await use(await streamDatabase(node, origin), origin, tag) };
    } catch (reason) {
      saving.signal.throwIfAborted();
      if (reason instanceof MissingKeyError) throw reason;
      isUnreadable = !(
        reason instanceof IchorError && ['unreachable', 'deadline', 'interrupted'].includes(reason.code)
      );
      problems.push(`${origin === 'stream' ? 'snapshot' : "etcd's file"}: ${messageOf(reason)}`);
    }
  }

  return { node: name, why: problems.join('; '), isUnreadable };
}

async function streamDatabase(
  { session, options }: OpenNode,
  origin: SnapshotOrigin,
): Promise<AsyncIterable<Uint8Array>> {
  if (origin === 'file') return session.etcdDatabaseFile(options);
  // Check that etcd responds first, since EtcdSnapshot hangs while etcd is down.
  await session.etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS });
  return session.etcdSnapshot(options);
}
