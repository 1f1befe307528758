/** Stores backups in a local folder, which may be a mounted share. The files are readable only by their owner. */
import { createReadStream } from 'node:fs';
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { isFileError, describeFileError } from '../../base/file-trouble.ts';
import { writeStreamed } from '../../store/streamed-file.ts';
import type { BackupPlace, StoredFile } from './port.ts';

/** `named`: the folder as the user wrote it. */
export function createFolderPlace(folder: string, named: string = folder): BackupPlace {
  const locate = (name = ''): string => join(named, name);
  const fail = (name: string, reason: unknown): never => {
    if (!isFileError(reason)) throw reason;
    const code = reason.code === 'ENOENT' ? 'not-found' : 'invalid-input';
    throw new IchorError(code, `${locate(name)}: ${describeFileError(reason)}`, { cause: reason });
  };
  const unlessMissing = (name: string, reason: unknown): undefined =>
    isFileError(reason) && reason.code === 'ENOENT' ? undefined : fail(name, reason);
  const find = async (name: string): Promise<StoredFile | undefined> => {
    const found = await stat(join(folder, name)).catch((reason: unknown) => unlessMissing(name, reason));
    return found?.isFile() === true
      ? { name, sizeBytes: found.size, modifiedAt: found.mtimeMs, version: `${found.ino} ${found.ctimeMs}` }
      : undefined;
  };
  const readNames = async (): Promise<readonly string[]> =>
    (await readdir(folder).catch((reason: unknown) => unlessMissing('', reason))) ?? [];

  return {
    locate,
    find,
    listUnfinished: async () => (await readNames()).filter((name) => name.endsWith('.part')),
    async list() {
      const files = await Promise.all((await readNames()).filter((name) => !name.endsWith('.part')).map(find));
      return files.filter((file) => file !== undefined);
    },
    async *read(name) {
      try {
        yield* createReadStream(join(folder, name));
      } catch (reason) {
        fail(name, reason);
      }
    },
    async write(name, chunks) {
      await mkdir(folder, { recursive: true, mode: 0o700 }).catch((reason: unknown) => fail('', reason));
      await writeStreamed(join(folder, name), chunks).catch((reason: unknown) => fail(name, reason));
    },
    remove: (name) => rm(join(folder, name), { force: true }).catch((reason: unknown) => fail(name, reason)),
  };
}
