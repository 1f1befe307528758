/** Remembers the secrets bundles that this computer has generated and never seen in use. No cluster can have been lost with such a bundle. */
import { createHash } from 'node:crypto';
import { createFileNotes } from './notes.ts';

/** The note is only an aid. If it cannot be read, the bundle counts as used. */
export interface BundleUse {
  isUnused(): Promise<boolean>;
  markUnused(): Promise<void>;
  markUsed(): Promise<void>;
}

const UNUSED = 'unused';

/** The note is named by a digest of the bundle's cluster id, since a bundle may be generated before its cluster has a name. */
export function bundleUse(stateFolder: string, clusterId: string): BundleUse {
  const notes = createFileNotes(stateFolder, 'unused-bundles');
  const name = createHash('sha256').update(clusterId).digest('hex');
  const isUnused = async (): Promise<boolean> => (await notes.read(name).catch(() => undefined)) === UNUSED;
  const write = (text: string): Promise<void> => notes.write(name, text).catch(() => undefined);

  return {
    isUnused,
    markUnused: () => write(UNUSED),
    async markUsed() {
      if (await isUnused()) await write('');
    },
  };
}
