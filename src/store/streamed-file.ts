/** Writes a stream that holds secrets to a file: atomically, and readable only by its owner. */
import { open, rename, rm, writeFile } from 'node:fs/promises';

export async function writeStreamed(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const partialPath = `${path}.part`;
  const file = await open(partialPath, 'w', 0o600);

  try {
    // Unlike `file.write`, `writeFile` continues after a partial write, and fails when the disk is full.
    await writeFile(file, chunks);
    await file.sync();
  } catch (reason) {
    await rm(partialPath, { force: true });
    throw reason;
  } finally {
    await file.close();
  }

  await rename(partialPath, path);
}
