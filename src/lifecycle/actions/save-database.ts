/** Saves the etcd database of a control plane. It is verified on its way, so a store never completes one that is cut off or damaged. */
import { MissingKeyError } from '../../backup/missing-key.ts';
import { verified, verifySnapshot, type SnapshotOrigin } from '../../backup/verify-snapshot.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import type { StepTools } from './step-context.ts';
import { openNode, type OpenNode } from './change-node.ts';

export interface DatabaseSaving extends Pick<StepTools, 'reach'> {
  readonly nodes: readonly string[];
  /** Resolves with the path. */
  readonly save: (chunks: AsyncIterable<Uint8Array>) => Promise<string>;
  readonly signal: AbortSignal;
}

type Use<T> = (chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin, talos: string) => Promise<T>;
type Outcome<T> = { readonly value: T } | { readonly why: string };

const ETCD_ANSWER_MS = 10_000;

/** Of a healthy etcd, in which any member will do. Resolves with the path. */
export async function saveSnapshot(saving: DatabaseSaving, otherwise: string): Promise<string> {
  const problems: string[] = [];
  for (const node of saving.nodes) {
    const saved = await withDatabase(saving, node, ['stream'], (...sent) => saving.save(verified(...sent)));
    if ('value' in saved) return saved.value;
    problems.push(`${node}: ${saved.why}`);
  }
  throw new IchorError('failed', `no etcd database could be saved: ${problems.join('; ')}`, {
    hint: `Nothing was changed. ${otherwise}`,
  });
}

/**
 * Of an etcd without a majority, whose members may differ: saves the newest. `onUnsaved` is called, and may throw, for each node whose
 * database is or may be newer than the saved one. Undefined when none was saved.
 */
export async function saveNewestDatabase(
  saving: DatabaseSaving,
  onUnsaved: (node: string, why: string) => void,
): Promise<{ readonly node: string; readonly path: string } | undefined> {
  const origins = ['stream', 'file'] as const;
  const readable: { readonly node: string; readonly revision: number }[] = [];
  // A member whose etcd does not run tells its revision only by its file.
  for (const node of saving.nodes) {
    const read = saving.nodes.length === 1 ? { value: 0 } : await withDatabase(saving, node, origins, revisionOf);
    if ('value' in read) readable.push({ node, revision: read.value });
    else onUnsaved(node, read.why);
  }
  for (const { node } of readable.toSorted((one, other) => other.revision - one.revision)) {
    const saved = await withDatabase(saving, node, origins, (...sent) => saving.save(verified(...sent)));
    if ('value' in saved) return { node, path: saved.value };
    onUnsaved(node, saved.why);
  }
  return undefined;
}

/** For a backup, in any state of etcd. A member without a leader may be far behind, so `warn` is told when only such ones are left. */
export async function saveBestDatabase(saving: DatabaseSaving, warn: (text: string) => void): Promise<string> {
  const states = await Promise.all(saving.nodes.map((node) => stateOf(saving, node)));
  const current = saving.nodes.filter((_, index) => states[index] === 'current');
  if (current.length > 0) return saveSnapshot({ ...saving, nodes: current }, 'No backup was written.');
  const hint = 'No backup was written. `ichor status` shows the control planes.';
  if (states.every((state) => state === 'away'))
    throw new IchorError('unreachable', 'no control plane answers', { hint });
  const problems: string[] = [];
  const saved = await saveNewestDatabase(saving, (node, why) => problems.push(`${node}: ${why}`));
  if (saved === undefined)
    throw new IchorError('failed', `no etcd database could be saved: ${problems.join('; ')}`, { hint });
  const unread = problems.length === 0 ? '' : ` Others may have newer data (${problems.join('; ')}).`;
  warn(`etcd has no leader, so this is the database of ${saved.node} alone.${unread}`);
  return saved.path;
}

async function stateOf(saving: DatabaseSaving, name: string): Promise<'current' | 'behind' | 'away'> {
  const node = await openNode(name, saving);
  if (node === undefined) return 'away';
  const status = await node.session.etcdStatus({ ...node.options, timeoutMs: ETCD_ANSWER_MS }).catch(() => undefined);
  saving.signal.throwIfAborted();
  return status !== undefined && status.leaderId !== 0n && !status.isLearner ? 'current' : 'behind';
}

async function revisionOf(chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin): Promise<number> {
  const verdict = await verifySnapshot(chunks, origin);
  if (verdict.kind === 'whole') return verdict.revision;
  throw new IchorError('failed', `what it sent ${verdict.why}`);
}

/** Tries the origins in turn: a snapshot from etcd, a copy of its file. */
async function withDatabase<T>(
  saving: DatabaseSaving,
  name: string,
  origins: readonly SnapshotOrigin[],
  use: Use<T>,
): Promise<Outcome<T>> {
  const node = await openNode(name, saving);
  if (node === undefined) return { why: 'it does not answer' };
  const problems: string[] = [];
  for (const origin of origins) {
    try {
      const { tag } = await node.session.version(node.options);
      return { value: await use(await databaseOf(node, origin), origin, tag) };
    } catch (reason) {
      saving.signal.throwIfAborted();
      if (reason instanceof MissingKeyError) throw reason;
      problems.push(`${origin === 'stream' ? 'snapshot' : "etcd's file"}: ${messageOf(reason)}`);
    }
  }
  return { why: problems.join('; ') };
}

async function databaseOf({ session, options }: OpenNode, origin: SnapshotOrigin): Promise<AsyncIterable<Uint8Array>> {
  if (origin === 'file') return session.etcdDatabaseFile(options);
  // EtcdSnapshot hangs while etcd does not run.
  await session.etcdStatus({ ...options, timeoutMs: ETCD_ANSWER_MS });
  return session.etcdSnapshot(options);
}
