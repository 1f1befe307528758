/** Builds the repository's Containerfile, unchanged, with buildah, and publishes the image in the real cluster's registry. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { hasCommand } from '../../../tools/run-command.ts';
import { FOLDER } from '../cluster/folder.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';
import { APK_FOLDER, apkPackages, baseFiles, BASES } from './bases.ts';

/** An OCI image layout. */
const LAYOUT = resolve('tmp/image');
const INDEX = join(LAYOUT, 'index.json');

/** Returns the name by which nodes pull the image. It is built again when a source is newer. */
export async function publishIchorImage(): Promise<string> {
  if (isOutdated()) await buildImage();
  const blobs = join(LAYOUT, 'blobs/sha256');
  const { digest } = JSON.parse(readFileSync(INDEX, 'utf8')).manifests[0];
  writeFiles(
    join(FOLDER, 'registry'),
    Object.fromEntries(readdirSync(blobs).map((name) => [`blobs/sha256:${name}`, { link: join(blobs, name) }])),
  );

  return `${SITE.registry.name}/ichor@${digest}`;
}

function isOutdated(): boolean {
  const builtAt = statSync(INDEX, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = ['bin', 'src', 'tools', 'ui'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
  );
  const others = ['Containerfile', 'package.json', 'package-lock.json', 'test/talos/service/bases.ts'];
  return [...sources, ...others].some((path) => statSync(path).mtimeMs > builtAt);
}

/** The storage is temporary, so the stand-ins never replace the user's own images of these names. */
async function buildImage(): Promise<void> {
  if (!hasCommand('buildah')) throw new Error('building the Containerfile needs buildah: apt-get install buildah');

  const storage = mkdtempSync(join(tmpdir(), 'ichor-buildah-'));
  const options = ['--root', join(storage, 'root'), '--runroot', join(storage, 'run'), '--storage-driver', 'vfs'];
  const buildah = async (...args: readonly string[]): Promise<string> =>
    (await promisify(execFile)('buildah', [...options, ...args], { timeout: 20 * 60_000 })).stdout.trim();

  try {
    const base = await buildah('from', 'scratch');
    await promisify(execFile)('cp', ['-a', `${baseFiles()}/.`, await buildah('mount', base)]);
    await buildah('config', '--env', 'PATH=/usr/local/bin:/usr/bin', base);
    await buildah('tag', await buildah('commit', '--quiet', '--rm', base), ...BASES);

    const mounts = Object.entries(await apkPackages()).map(([name, files]) => `${files}:${APK_FOLDER}/${name}`);
    // npm in the build trusts the same certificate authorities as this computer.
    writeFiles(storage, {
      npmrc: { text: `cafile=${APK_FOLDER}/ca.crt\nloglevel=warn\naudit=false\nupdate-notifier=false\n` },
    });
    mounts.push(`/etc/ssl/certs/ca-certificates.crt:${APK_FOLDER}/ca.crt`, `${storage}/npmrc:/root/.npmrc`);
    const volumes = mounts.map((mount) => `--volume=${mount}:ro`);
    await buildah('build', '--pull-never', '--isolation=chroot', ...volumes, '--tag=ichor', '.');
    rmSync(LAYOUT, { recursive: true, force: true });
    writeFiles(LAYOUT, { blobs: 'folder' });
    await buildah('push', '--compression-level=1', 'ichor', `oci:${LAYOUT}`);
  } finally {
    rmSync(storage, { recursive: true, force: true });
  }
}
