/** Small texts that a run leaves for later runs. Nothing depends on them: a missing or unreadable note is no error. */
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../base/written-file.ts';
import { segmentOf } from './paths.ts';

export interface Notes {
  read(name: string): Promise<string | undefined>;
  /** Replaces the whole note. Never rejects. */
  write(name: string, text: string): Promise<void>;
}

/** In `<state>/<cluster>/NAME`. */
export function createFileNotes(directory: string, cluster: string): Notes {
  const folder = join(directory, segmentOf(cluster));
  return {
    read: (name) => readFile(join(folder, name), 'utf8').catch(() => undefined),
    write: (name, text) =>
      mkdir(folder, { recursive: true, mode: 0o700 })
        .then(() => replaceFile(join(folder, name), text, 0o600))
        .catch(() => undefined),
  };
}
