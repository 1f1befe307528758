/** Measures what fills a full disk. Each folder has its own call, so that a huge one or a hanging mount does not hide the others. */
import pLimit from 'p-limit';
import { withDeadline } from '../../base/system.ts';
import type { FileEntry } from '../../talos-api/port-node.ts';
import type { FolderSize, NodeEvidence, NodeReadings } from '../evidence.ts';
import { fullMounts } from '../facts.ts';
import type { NodeSource } from './node.ts';

/** The time for all folders of a node. */
const MEASURING_MS = 15_000;
const PARALLEL = 6;
const KEPT = 5;
/** Their own size would say nothing about what fills them. */
const COLLECTIONS = new Set(['/var/lib', '/var/mnt']);

export async function readLargestFolders(
  node: NodeEvidence,
  { session, clock, onUnread }: Pick<NodeSource, 'session' | 'clock' | 'onUnread'>,
  signal: AbortSignal,
): Promise<Partial<NodeReadings>> {
  const roots = new Set(fullMounts(node).map(({ mountedOn }) => mountedOn));
  if (node.facts.kubernetesNode?.hasDiskPressure === true) roots.add('/var');
  if (roots.size === 0) return {};

  const mounted = new Set(node.mounts?.map(({ mountedOn }) => mountedOn));
  using deadline = withDeadline(clock, MEASURING_MS, signal);
  const options = { signal: deadline.signal, timeoutMs: MEASURING_MS };
  const limit = pLimit(PARALLEL);
  const entriesOf = async (folder: string): Promise<readonly FileEntry[]> => {
    const own = ((await session.listFiles(folder, options)) ?? []).filter(({ path }) => !mounted.has(path));
    return (
      await Promise.all(own.map(async (one) => (COLLECTIONS.has(one.path) ? entriesOf(one.path) : [one])))
    ).flat();
  };
  const measure = async ({ path, isFolder, sizeBytes }: FileEntry): Promise<FolderSize> => ({
    path,
    sizeBytes: isFolder ? await session.diskUsage?.(path, options).catch(() => undefined) : sizeBytes,
  });

  try {
    const entries = (await Promise.all([...roots].map(entriesOf))).flat();
    const all = await Promise.all(entries.map((entry) => limit(() => measure(entry))));
    signal.throwIfAborted();
    const measured = all
      .filter(({ sizeBytes }) => sizeBytes !== undefined)
      .toSorted((left, right) => (right.sizeBytes ?? 0) - (left.sizeBytes ?? 0));
    const unmeasured = all.filter(({ sizeBytes }) => sizeBytes === undefined);

    return { largestFolders: [...measured.slice(0, KEPT), ...unmeasured.slice(0, KEPT)] };
  } catch (reason) {
    onUnread('the largest directories', reason);
    return {};
  }
}
