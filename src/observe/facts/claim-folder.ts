/** Reads through the Talos API what a PVC's folder holds. It needs no pod, and reads none of the application's files. */
import { posix } from 'node:path';
import { onceFor } from '../../base/once.ts';
import { HISTORY_MARK, HISTORY_MARKS } from '../../catalog/features/volume-backup-script.ts';
import type { FileEntry } from '../../talos-api/port-node.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

export type ClaimFolder =
  | { readonly kind: 'missing' | 'empty' }
  /** `mark` is the text of its history's mark. */
  | { readonly kind: 'files'; readonly mark: string };

/** The application can replace an inner mark by anything. */
const MAX_MARK_BYTES = 512;

/** The marks of one node, by their directory. */
export type MarkListings = Map<string, Promise<readonly FileEntry[] | undefined>>;

/** A caller that reads many PVCs of a node at once passes the same `listings`, so that each volume's marks are listed only once. */
export async function readClaimFolder(
  session: Pick<TalosNodeSession, 'listFiles' | 'readFile'>,
  path: string,
  options: CallOptions,
  listings?: MarkListings,
): Promise<ClaimFolder> {
  const innerPath = `${path}/${HISTORY_MARK}`;
  const entries = await session.listFiles(path, options);
  if (entries === undefined) return { kind: 'missing' };
  if (entries.every((entry) => entry.path === innerPath)) return { kind: 'empty' };

  const { dir: volume, base: folder } = posix.parse(path);
  const directory = posix.join(volume, HISTORY_MARKS);
  const markPath = posix.join(directory, folder);
  const marks = await (listings && onceFor(listings, directory, () => session.listFiles(directory, options)));

  // A listing breaks off if a job renames a file meanwhile, so only a direct look shows that a mark is missing.
  if (marks?.some((entry) => entry.path === markPath) || (await session.listFiles(markPath, options))?.length)
    return { kind: 'files', mark: new TextDecoder().decode(await session.readFile(markPath, options)) };

  // Until a task has taken over an inner mark, it reads as that task will write it.
  const inner = entries.find(
    (entry) => entry.path === innerPath && !entry.isFolder && entry.sizeBytes <= MAX_MARK_BYTES,
  );
  const content = inner && (await session.readFile(innerPath, options));

  return { kind: 'files', mark: new TextDecoder().decode(content).replace(/ new$/m, ' unknown') };
}
