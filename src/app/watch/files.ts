/** Tracks a source's cluster files. An unchanged file costs one `stat` per poll. */
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { isFolder, readTextFileIfThere } from '../../base/text-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { referredFiles } from '../backups/backup-project.ts';
import { loadFile, refuseErrors } from '../project/cluster-file.ts';
import { clusterFilesIn, yamlFilesIn } from '../project/fleet.ts';
import type { Host } from '../environment/host.ts';
import type { SourceFiles } from './extension-points.ts';
import { troubleOf, type Trouble } from './state.ts';
import type { OpenedClusterContext } from './session.ts';
import type { Surveyor } from './surveyor.ts';

/** A successfully loaded cluster file. The object is reused until a file changes. */
export interface LoadedClusterFile {
  readonly spec: Cluster;
  readonly host: Host;
  /** Present for the model of a cluster without a file, which brings its own way in. */
  readonly access?: Pick<OpenedClusterContext, 'bundle' | 'environment'>;
}

export interface WatchedFile {
  /** The cluster's name, or the file's path if the file has never loaded. */
  readonly name: string;
  readonly file: string;
  /** The last version that loaded without errors. */
  readonly good: LoadedClusterFile | undefined;
  readonly revision: string | undefined;
  readonly error: Trouble | undefined;
  /** Takes the place of `good` if `file` is a talosconfig. */
  readonly surveyor?: Surveyor;
}

interface TrackedClusterFile extends WatchedFile {
  readonly cwd: string;
  /** Change stamps of all the cluster's files, keyed by absolute path. */
  readonly stamps: ReadonlyMap<string, string>;
}

export class FileFollower {
  readonly #folders = new Map<string, { readonly stamp: string; readonly files: readonly string[] }>();
  #known: ReadonlyMap<string, TrackedClusterFile> = new Map();

  /** Returns clusters with unique names. Rejects if a folder cannot be read. */
  async read(given: SourceFiles, signal: AbortSignal): Promise<readonly WatchedFile[]> {
    const { host, revision } = given;
    const { cwd } = host;
    const listed = this.#list(given);

    // Keep known files that are no longer recognised: an empty or half-written file does not mean that the cluster is gone.
    const lost = [...this.#known.values()].filter(({ file, good }) => good && existsSync(resolve(cwd, file)));
    const next = new Map<string, TrackedClusterFile>();

    for (const file of new Set([...listed, ...lost.map((one) => one.file)])) {
      const before = this.#known.get(file);
      const isSame =
        before?.cwd === cwd && [...before.stamps].every(([path, stamp]) => fileChangeStamp(path) === stamp);
      const now = isSame ? before : await this.#load({ ...host, signal }, file, before);
      if (listed.includes(file) || now.error !== undefined)
        next.set(file, now.error ? { ...now, error: { ...now.error, revision } } : { ...now, revision });
    }

    const all = [...next.values()];
    // Skip base files. If the file that extends a base cannot be parsed, the base would be mistaken for a separate cluster.
    const isBase = (one: TrackedClusterFile): boolean =>
      one.good === undefined && all.some((other) => other !== one && other.stamps.has(resolve(cwd, one.file)));
    const kept = all.filter((one) => !isBase(one));
    const holders = [...kept.filter(({ file, name }) => this.#known.get(file)?.name === name), ...kept];
    const unique = kept.map((one) => rejectDuplicateName(one, holders.find(({ name }) => name === one.name) ?? one));
    this.#known = new Map([...all, ...unique].map((one) => [one.file, one]));

    return unique;
  }

  #list({ host: { cwd }, paths }: SourceFiles): readonly string[] {
    const files = paths.flatMap((path) => {
      if (!isFolder(resolve(cwd, path)) && !this.#folders.has(path)) return path;

      const stamp = yamlFilesIn(cwd, path)
        .map((file) => `${file} ${fileChangeStamp(resolve(cwd, file))}`)
        .join('\n');
      const before = this.#folders.get(path);
      const found = before?.stamp === stamp ? before.files : clusterFilesIn(cwd, path);
      this.#folders.set(path, { stamp, files: found });

      return found;
    });
    return [...new Map(files.map((file) => [resolve(cwd, file), file])).values()];
  }

  async #load(host: Host, file: string, before: TrackedClusterFile | undefined): Promise<TrackedClusterFile> {
    const { cwd } = host;
    const stamps = new Map<string, string>();

    // Stamp each file before reading it, so that a concurrent change is detected next time.
    const note = (path: string): void => void (stamps.has(path) || stamps.set(path, fileChangeStamp(path)));
    try {
      note(resolve(cwd, file));
      if (!existsSync(resolve(cwd, file))) throw new IchorError('not-found', `there is no cluster file ${file}`);

      const { cluster, findings } = await loadFile(host, file, (path, named) => {
        note(path);
        return readTextFileIfThere(path, named);
      });
      refuseErrors(file, findings);
      if (cluster === undefined) throw new IchorError('invalid-input', `${file} is not a cluster file`);

      for (const path of await referredFiles(host, cluster)) note(path);
      const good = { spec: cluster, host };
      return { name: cluster.name, file, good, revision: undefined, error: undefined, cwd, stamps };
    } catch (reason) {
      host.signal.throwIfAborted();
      if (before?.cwd === cwd) for (const path of before.stamps.keys()) note(path);
      const { name = file, good, revision } = before ?? {};
      return { name, file, good, revision, error: troubleOf(reason), cwd, stamps };
    }
  }
}

/** Marks a duplicate cluster name as an error. The first file keeps the name, which keys locks, journals and metrics. */
function rejectDuplicateName(one: TrackedClusterFile, holder: TrackedClusterFile): TrackedClusterFile {
  if (holder === one) return one;

  const error: Trouble = {
    code: 'invalid-input',
    message: `${holder.file} and ${one.file} both describe ${one.name}`,
    hint: 'Give each cluster a unique name.',
  };

  return { ...one, name: one.file, good: undefined, error, stamps: withStampsOf(holder, one) };
}

/** Adds the other file's stamp, so that the duplicate reloads when that file changes or is removed. */
function withStampsOf(holder: TrackedClusterFile, one: TrackedClusterFile): ReadonlyMap<string, string> {
  const path = resolve(holder.cwd, holder.file);
  return new Map([...one.stamps, [path, holder.stamps.get(path) ?? '']]);
}

/** Returns a string that changes whenever the file does. Follows symlinks, which ConfigMap volumes use. */
export function fileChangeStamp(path: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${ino} ${size} ${mtimeNs} ${ctimeNs}`;
  } catch {
    return 'missing';
  }
}
