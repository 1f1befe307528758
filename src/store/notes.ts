/** Small notes that a run leaves for later runs. Reads and writes reject if the store fails, and the caller decides whether that is fatal. */
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fieldsOf } from '../base/record.ts';
import { replaceFile } from '../base/written-file.ts';
import { toPathSegment } from './paths.ts';

export interface Notes {
  /** Undefined if there is no such note. */
  read(name: string): Promise<string | undefined>;
  /** Replaces the whole note. */
  write(name: string, text: string): Promise<void>;
}

/** Stores notes in `<state>/<cluster>/NAME`. */
export function createFileNotes(directory: string, cluster: string): Notes {
  const folder = join(directory, toPathSegment(cluster));
  return {
    read: (name) =>
      readFile(join(folder, name), 'utf8').catch((reason: unknown) =>
        fieldsOf(reason)['code'] === 'ENOENT' ? undefined : Promise.reject(reason),
      ),
    write: (name, text) =>
      mkdir(folder, { recursive: true, mode: 0o700 }).then(() => replaceFile(join(folder, name), text, 0o600)),
  };
}
