/**
 * Stand-ins for the base images of the Containerfile, so that it builds without an image registry. Both are Debian's programs with
 * Node.js 26. They show nothing about Alpine's packages, or about Node.js on musl.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildReal } from '../../support/real.ts';
import { cachedPart, download, LAYOUT, linkCommands, writeFiles, type Files } from '../cluster/parts.ts';

export const BASES = ['docker.io/library/node:26-slim', 'docker.io/library/node:26-alpine'] as const;
/** Where the build mounts `apkPackages`. */
export const APK_FOLDER = '/mnt';

const NODE = `node-linux-${process.arch}`;
const FROM_NPM = [`${NODE}@26`, 'npm@11'];

const FILES: Files = {
  'etc/passwd': { text: 'root:x:0:0::/root:/bin/sh\nnode:x:1000:1000::/home/node:/bin/sh\n' },
  'etc/group': { text: 'root:x:0:\nnode:x:1000:\n' },
  'usr/local/bin/node': { link: `../lib/node_modules/${NODE}/bin/node` },
  'usr/local/bin/npm': { link: '../lib/node_modules/npm/bin/npm-cli.js' },
  // The image gets only the programs that the Containerfile names, and an unknown name fails the build.
  'usr/bin/apk': {
    script: `[ "$1 $2" = 'add --no-cache' ]\nshift 2\nfor name; do cd "${APK_FOLDER}/$name"; tar -c usr | tar -x -C /; done`,
  },
  'home/node': 'folder',
  root: 'folder',
  tmp: 'folder',
};

/** The root file system of both bases. */
export function baseFiles(): string {
  const system = unpackedPackages('busybox-static', 'libstdc++6', 'libatomic1');
  return cachedPart('node-base', [system, FROM_NPM, FILES], (root) => {
    execFileSync('cp', ['-a', `${system}/.`, root]);
    linkCommands(root);
    const options = ['--prefix', join(root, 'usr/local/lib'), '--no-save', '--ignore-scripts', '--no-audit'];
    execFileSync('npm', ['install', ...options, ...FROM_NPM]);
    writeFiles(root, FILES);
    execFileSync('chmod', ['1777', join(root, 'tmp')]);
    execFileSync('chown', ['1000:1000', join(root, 'home/node')]);
  });
}

/** The files of each package that the stand-in for `apk` can add, by its name in Alpine. */
export async function apkPackages(): Promise<Readonly<Record<string, string>>> {
  const helm = { 'usr/bin/helm': { copy: await buildReal('helm') } };
  return {
    ...Object.fromEntries(['git', 'ipmitool', 'openssh-client', 'tini'].map((name) => [name, unpackedPackages(name)])),
    helm: cachedPart('helm-package', helm, (root) => writeFiles(root, helm)),
  };
}

/** Debian's packages with their libraries, unpacked into one folder. */
export function unpackedPackages(...names: readonly string[]): string {
  const unpack = 'dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink --exclude=./usr/share -C "$2"';
  return cachedPart('packages', [names, unpack, readFileSync('/etc/os-release', 'utf8')], (root) => {
    const archives = join(root, 'archives');
    writeFiles(root, LAYOUT);

    // `download` recognises a library by the prefix "lib".
    download(archives, names, ['zlib1g']);
    for (const archive of readdirSync(archives))
      execFileSync('sh', ['-c', unpack, 'sh', join(archives, archive), root]);
    rmSync(archives, { recursive: true });
  });
}
