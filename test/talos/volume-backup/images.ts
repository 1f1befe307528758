/** The images of the scenarios on volume backups. */
import { execFileSync } from 'node:child_process';
import { readdirSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { baseLayer, image, layerOf, type Image, type Layer } from '../cluster/images.ts';
import { cachedPart, download, LAYOUT, writeFiles } from '../cluster/parts.ts';
import { busyboxFiles } from '../vm/busybox.ts';
import { fetching, offer } from '../vm/downloads.ts';

/** The tag that the feature asks for. `ICHOR_REAL_RESTIC` names the program of that version, since conda-forge's is older. */
const RESTIC = 'restic/restic:0.20.0';
const PACKAGES = ['sqlite3', 'zlib1g'];

/** Debian builds BusyBox without `flock`, so util-linux' takes its place. */
function flockLayer(): Layer {
  const libraries = ['/lib64/ld-linux-x86-64.so.2', '/lib/x86_64-linux-gnu/libc.so.6'];
  const paths = ['/bin/flock', ...libraries];

  return layerOf(Object.fromEntries(paths.map((path) => [`usr${path}`, { copy: realpathSync(path) }])));
}

/** conda-forge's restic on Debian's BusyBox. restic's own image has Alpine's BusyBox. */
export async function resticImage(): Promise<Image> {
  const program = layerOf({ 'usr/bin/restic': { copy: await buildReal('restic') } });

  return image(RESTIC, '/usr/bin/restic', baseLayer(), flockLayer(), program);
}

/** As the other images of the virtual machine, it downloads the program. */
export async function smallResticImage(): Promise<Image> {
  offer('restic', { link: await buildReal('restic') });
  const script = `[ -x /tmp/restic ] || { ${fetching('restic')} > /tmp/restic; chmod +x /tmp/restic; }
exec /tmp/restic "$@"`;

  return image(
    `small/${RESTIC}`,
    '/usr/bin/restic',
    layerOf(busyboxFiles()),
    flockLayer(),
    layerOf({ 'usr/bin/restic': { script } }),
  );
}

/** Debian's sqlite3 beside BusyBox. */
export function notesImage(): Image {
  const files = cachedPart('sqlite', PACKAGES, (folder) => {
    const archives = join(folder, 'archives');
    writeFiles(folder, LAYOUT);
    download(archives, PACKAGES, []);

    const unpack = 'dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink --exclude=./usr/share -C "$2"';
    for (const archive of readdirSync(archives))
      execFileSync('sh', ['-c', unpack, 'sh', join(archives, archive), folder]);
    rmSync(archives, { recursive: true });
  });

  return image('library/notes:latest', '/usr/bin/env', baseLayer(), layerOf({}, files));
}
