/** Leaves the bulk of a checkout on the disk. A folder of data that nothing deploys may be larger than the memory. */
import { lstatSync } from 'node:fs';
import { join } from 'node:path';
import type { GitFiles, UndecodedFile } from './held-chart.ts';

/** A hand-written manifest is far smaller. */
const MAX_FILE_BYTES = 256 * 1024;
/** For scale, a thousand applications have 3 MB. */
const MAX_TOTAL_BYTES = 32 * 1024 * 1024;

/** Reads the small files with `read` at once, and each of the others when it is first asked for. */
export function readOnDemand(
  folder: string,
  paths: readonly string[],
  read: (paths: readonly string[]) => GitFiles,
): GitFiles {
  const deferred = largeFiles(folder, paths);
  const small = read(paths.filter((path) => !deferred.has(path)));
  if (deferred.size === 0) return small;

  const unread = new Set(deferred);
  const load = (path: string): void => {
    if (!unread.delete(path)) return;
    const one = read([path]);
    for (const [file, text] of one) files.set(file, text);
    for (const [file, problem] of one.unreadable ?? []) unreadable.set(file, problem);
  };
  const files = new LoadingMap<string>(small, load);
  const unreadable = new LoadingMap<UndecodedFile>(small.unreadable ?? [], load);

  return Object.assign(files, { unreadable, deferred });
}

/** Of too many small files, YAML goes before JSON, and then the smaller before the larger. */
function largeFiles(folder: string, paths: readonly string[]): ReadonlySet<string> {
  const sized = paths.map((path) => ({
    path,
    isJson: Number(path.endsWith('.json')),
    size: sizeOf(join(folder, path)),
  }));
  const large = new Set<string>();
  let total = 0;

  for (const { path, size } of sized.toSorted((one, other) => one.isJson - other.isJson || one.size - other.size)) {
    if (size > MAX_FILE_BYTES || total + size > MAX_TOTAL_BYTES) large.add(path);
    else total += size;
  }

  return large;
}

/** Reading the file tells why its size is unknown. */
function sizeOf(path: string): number {
  try {
    return lstatSync(path).size;
  } catch {
    return 0;
  }
}

class LoadingMap<Value> extends Map<string, Value> {
  readonly #load: (path: string) => void;

  constructor(entries: Iterable<readonly [string, Value]>, load: (path: string) => void) {
    super(entries);
    this.#load = load;
  }

  override get(path: string): Value | undefined {
    this.#load(path);
    return super.get(path);
  }

  override has(path: string): boolean {
    this.#load(path);
    return super.has(path);
  }
}
