/** Merges entries into the user's talosconfig and kubeconfig, and rewrites the files atomically with mode 0600. */
import { dirname } from 'node:path';
import { withFileEditLock } from './change-alone.ts';
import { createPrivateFile, ensurePrivateFolder, readOptionalFile, replacePrivateFile } from './private-file.ts';
import {
  hasKubeconfigEntry,
  kubeconfigCredential,
  mergeKubeconfig,
  withCurrentContext,
  type KubeconfigEntry,
  currentContextOf,
} from './kubeconfig.ts';
import {
  mergeTalosconfig,
  parseTalosconfig,
  type ClientCredential,
  type Merged,
  type MergeOptions,
  type TalosContext,
} from './talosconfig.ts';

export interface MergedFile extends Merged {
  readonly path: string;
  /** The path of a copy of the previous file. Present when a credential of another CA was overwritten. */
  readonly copy?: string;
}

/** Runs before an entry is replaced by one with different CAs. A renewal under the same CAs needs no check, since it cannot lose access. */
export interface ReplacementCheck {
  /** Rejects if the entry must stay. `previous` is undefined for an entry without an embedded client certificate. */
  verify(previous: ClientCredential | undefined, next: ClientCredential, path: string): Promise<void>;
  /** The timestamp in the backup's file name. Merges with the same timestamp share the first backup. */
  readonly now: Date;
}

export type MergeFileOptions = Omit<MergeOptions, 'file'> & {
  readonly path: string;
  readonly replacement?: ReplacementCheck;
};

export function mergeTalosconfigFile(context: TalosContext, options: MergeFileOptions): Promise<MergedFile> {
  const { path } = options;
  return withFileEditLock(path, () =>
    mergeFile(options, {
      next: context,
      previousIn: (existing, name) => parseTalosconfig(existing, path).contexts.get(name),
      merge: (existing) => mergeTalosconfig(existing, context, { ...options, file: path }),
    }),
  );
}

export async function mergeKubeconfigFile(
  entry: KubeconfigEntry,
  options: Omit<MergeFileOptions, 'name'>,
): Promise<MergedFile> {
  return mergeFile(options, {
    next: { ...entry, endpoints: [entry.server] },
    previousIn: (existing) => kubeconfigCredential(existing, entry),
    merge: (existing) => mergeKubeconfig(existing, entry, { ...options, file: options.path }),
  });
}

/**
 * Merges into a multi-file KUBECONFIG as client-go does (`PathOptions`). An existing entry stays in its file. A new entry and the current
 * context go into the first file that exists, or the last file if none does.
 */
export function mergeKubeconfigFiles(entry: KubeconfigEntry, options: KubeconfigFiles): Promise<MergedFile> {
  return withFileEditLock(options.paths.at(-1) ?? '', () => mergeIntoFiles(entry, options));
}

type KubeconfigFiles = Omit<MergeFileOptions, 'name' | 'path'> & { readonly paths: readonly string[] };

async function mergeIntoFiles(entry: KubeconfigEntry, { paths, ...options }: KubeconfigFiles): Promise<MergedFile> {
  const texts = await Promise.all(paths.map((path) => readOptionalFile(path)));
  const main = paths.find((_, index) => texts[index] !== undefined) ?? paths.at(-1) ?? '';
  const holder = paths.find((_, index) => hasKubeconfigEntry(texts[index], entry)) ?? main;
  const merged = await mergeKubeconfigFile(entry, { ...options, path: holder });
  if (holder !== main && options.activate)
    await replacePrivateFile(main, withCurrentContext(await readOptionalFile(main), merged.name, main));

  // kubectl takes the first current context that it finds, so a new one would hide that of a later file.
  const isCurrentElsewhere =
    texts.some((text) => currentContextOf(text) !== undefined) &&
    currentContextOf(texts[paths.indexOf(holder)]) === undefined;
  if (!options.activate && isCurrentElsewhere)
    await replacePrivateFile(holder, withCurrentContext(merged.text, '', holder));

  return merged;
}

interface Entry {
  readonly next: ClientCredential;
  previousIn(existing: string, name: string): ClientCredential | undefined;
  merge(existing: string | undefined): Merged;
}

async function mergeFile({ path, replacement }: Omit<MergeFileOptions, 'name'>, entry: Entry): Promise<MergedFile> {
  const existing = await readOptionalFile(path);
  const merged = entry.merge(existing);
  let copy: string | undefined;

  if (existing !== undefined && replacement !== undefined && merged.change !== 'added') {
    const previous = entry.previousIn(existing, merged.name);
    if (previous?.ca !== entry.next.ca) {
      await replacement.verify(previous, entry.next, path);
      copy = `${path}.${replacement.now.toISOString().replaceAll(/[-:.]/g, '')}.bak`;
      await createPrivateFile(copy, existing);
    }
  }

  await ensurePrivateFolder(dirname(path));
  await replacePrivateFile(path, merged.text);
  return { ...merged, path, copy };
}
