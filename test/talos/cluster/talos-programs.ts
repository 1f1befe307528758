/** The programs of one Talos release. */
import { join } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { givenProgram } from './given-releases.ts';
import { cachedPart, writeFiles } from './parts.ts';
import { GIVEN_RELEASES, type TalosVersion } from './versions.ts';

/** Only the machine on disks needs `init` and `installer`. */
type Program = 'machined' | 'etcd' | 'talosctl' | 'init' | 'installer';

/** A path in the cache that changes with the program, so that parts which were made from an earlier build are not reused. */
export async function talosProgram(name: Program, talos: TalosVersion): Promise<string> {
  const given = GIVEN_RELEASES.find(({ version }) => version === talos);
  if (given === undefined) return buildReal(`${name === 'etcd' ? 'etcd-of-talos' : name}-${talos}`);

  const program = givenProgram(given, name);
  const part = cachedPart(`${name}-${talos}`, program, (folder) =>
    writeFiles(folder, { [name]: { copy: program.path } }),
  );

  return join(part, name);
}
