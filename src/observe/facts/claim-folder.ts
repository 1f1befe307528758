/** Reads through the Talos API what a PVC's folder holds. It needs no pod, and reads none of the application's files. */
import { HISTORY_MARK } from '../../catalog/features/volume-backup-script.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';

export type ClaimFolder =
  | { readonly kind: 'missing' | 'empty' }
  /** `mark` is the text of its history's mark. */
  | { readonly kind: 'files'; readonly mark: string };

/** The application can replace the mark by anything. */
const MAX_MARK_BYTES = 512;

export async function readClaimFolder(
  session: Pick<TalosNodeSession, 'listFiles' | 'readFile'>,
  path: string,
  options: CallOptions,
): Promise<ClaimFolder> {
  const markPath = `${path}/${HISTORY_MARK}`;
  const entries = await session.listFiles(path, options);
  if (entries === undefined) return { kind: 'missing' };
  if (entries.every((entry) => entry.path === markPath)) return { kind: 'empty' };

  const mark = entries.find((entry) => entry.path === markPath && !entry.isFolder && entry.sizeBytes <= MAX_MARK_BYTES);
  const content = mark && (await session.readFile(markPath, options));

  return { kind: 'files', mark: new TextDecoder().decode(content) };
}
