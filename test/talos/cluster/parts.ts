/** Folders of files that are made once and kept in the user's cache, under a key of what goes into them. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync } from 'node:fs';
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { cacheDirectory } from '../../support/real.ts';

export type Entry =
  | 'folder'
  | { readonly text: string }
  | { readonly script: string }
  | { readonly link: string }
  /** A path in the cache, which names its content. */
  | { readonly copy: string };

/** By path below the root. */
export type Files = Readonly<Record<string, Entry>>;

/** The folder that `make` filled, now or for the same inputs before. */
export function cachedPart(name: string, inputs: unknown, make: (folder: string) => void): string {
  const parts = join(cacheDirectory(), 'talos-parts');
  const folder = join(
    parts,
    `${name}-${createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 16)}`,
  );
  if (existsSync(folder)) return folder;

  mkdirSync(parts, { recursive: true });
  const unfinished = mkdtempSync(`${folder}.part-`);

  try {
    chmodSync(unfinished, 0o755);
    make(unfinished);
    if (!existsSync(folder)) renameSync(unfinished, folder);
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }

  return folder;
}

/** What is there already is replaced. */
export function writeFiles(root: string, files: Files): void {
  for (const [name, entry] of Object.entries(files)) {
    const path = join(root, name);
    mkdirSync(entry === 'folder' ? path : dirname(path), { recursive: true });
    if (entry === 'folder') continue;

    rmSync(path, { force: true });
    if ('link' in entry) symlinkSync(entry.link, path);
    else if ('copy' in entry) copyFileSync(entry.copy, path);
    else if ('text' in entry) writeFileSync(path, entry.text);
    else writeFileSync(path, `#!/bin/sh\nset -e\n${entry.script}\n`, { mode: 0o755 });
  }
}

/** The same entry at each of these paths, which white space separates. */
export function each(paths: string, entry: Entry): Files {
  return Object.fromEntries(paths.split(/\s+/).map((path) => [path, entry]));
}

const PACKAGES = ['busybox-static', 'mount', 'iptables', 'nftables', 'conntrack', 'netbase', 'runc'];
const PLUGINS = 'containernetworking-plugins';

/** Where bin and sbin are one folder, a link between them must not replace the program. */
const UNPACK =
  'dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink --exclude=./usr/share --exclude=./usr/bin/runc -C "$2"';

export const LAYOUT: Files = {
  'usr/bin': 'folder',
  'usr/lib': 'folder',
  'usr/lib64': 'folder',
  'usr/sbin': { link: 'bin' },
  bin: { link: 'usr/bin' },
  sbin: { link: 'usr/bin' },
  lib: { link: 'usr/lib' },
  lib64: { link: 'usr/lib64' },
};

/** Debian's programs for nodes and images, unpacked and not installed. `system` is a small Linux; `runtime` has runc and the CNI plugins. */
export function debianFiles(): { readonly system: string; readonly runtime: string } {
  const inputs = [PACKAGES, PLUGINS, UNPACK, LAYOUT, readFileSync('/etc/os-release', 'utf8')];
  const part = cachedPart('debian', inputs, (folder) => {
    const system = join(folder, 'system');
    const archives = join(folder, 'archives');
    writeFiles(system, LAYOUT);
    download(archives, PACKAGES, [PLUGINS]);

    for (const archive of readdirSync(archives)) {
      execFileSync('sh', ['-c', UNPACK, 'sh', join(archives, archive), system]);
    }

    mkdirSync(join(folder, 'runtime'));
    renameSync(join(system, 'usr/bin/runc'), join(folder, 'runtime/runc'));
    for (const plugin of ['bridge', 'host-local', 'loopback', 'portmap'])
      renameSync(join(system, 'usr/lib/cni', plugin), join(folder, 'runtime', plugin));
    for (const unused of [archives, join(system, 'usr/lib/cni')]) rmSync(unused, { recursive: true });
    linkCommands(system);
  });

  return { system: join(part, 'system'), runtime: join(part, 'runtime') };
}

/** Downloads `packages` with their libraries, and `alone` without. `settings` are apt's options. */
export function download(
  folder: string,
  packages: readonly string[],
  alone: readonly string[],
  settings: readonly string[] = [],
): void {
  const options = ['APT::Sandbox::User=root', ...settings].flatMap((setting) => ['-o', setting]);
  mkdirSync(folder);
  const apt = (program: string, ...args: readonly string[]): string =>
    execFileSync(program, [...options, ...args], { cwd: folder, encoding: 'utf8' });
  apt('apt-get', 'update', '-qq');
  const needed = apt('apt-cache', 'depends', '--recurse', '--important', ...packages).split('\n');
  apt('apt-get', 'download', '-qq', ...alone, ...packages, ...needed.filter((line) => line.startsWith('lib')));
}

/** What the packages' install scripts would do. */
export function linkCommands(system: string): void {
  const bin = join(system, 'usr/bin');
  const tables = ['iptables', 'ip6tables'].flatMap((name) => [name, `${name}-save`, `${name}-restore`]);
  for (const name of tables) symlinkSync('xtables-nft-multi', join(bin, name));
  const present = readdirSync(bin);
  const applets = execFileSync(join(bin, 'busybox'), ['--list'], { encoding: 'utf8' }).trim().split('\n');
  for (const name of applets) if (!present.includes(name)) symlinkSync('busybox', join(bin, name));
}
