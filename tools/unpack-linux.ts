/** What the virtual machines of the tests boot, out of Debian's archive: unpacked, since installing it would change how this computer boots. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import {
  arm64Folder,
  findArm64,
  findKernel,
  findNetworkModules,
  kernelFolder,
  NETWORK_MODULES,
  OPENSSL_LIBRARIES,
} from '../test/support/tiny-linux.ts';
import { hasCommand, run } from './run-command.ts';

const NEEDS_DEBIAN = "they come from Debian's archive, which needs apt and its keys";

/** Debian's kernel for virtual machines, and the drivers of their network card. */
export function unpackKernel(): void {
  if (findKernel() !== undefined && findNetworkModules() !== undefined) return;
  if (!hasCommand('apt-get')) throw new Error(NEEDS_DEBIAN);

  const folder = mkdtempSync(join(tmpdir(), 'ichor-kernel-'));
  try {
    const meta = `linux-image-cloud-${process.arch === 'arm64' ? 'arm64' : 'amd64'}`;
    const { stdout } = spawnSync('apt-cache', ['depends', meta], { encoding: 'utf8' });
    const name = /Depends: (linux-image-\S+)/.exec(stdout)?.[1];
    if (name === undefined) throw new Error(`apt knows no package ${meta}: run apt-get update`);

    process.stderr.write(`Unpacking ${name}\n`);
    run('apt-get', ['download', '-qq', name], folder);
    const [archive = ''] = readdirSync(folder);
    run('dpkg-deb', ['--extract', join(folder, archive), folder]);

    // A kernel takes no modules of another one.
    rmSync(kernelFolder(), { recursive: true, force: true });
    cpSync(join(folder, 'boot'), join(kernelFolder(), 'boot'), { recursive: true });
    copyModules(folder, kernelFolder(), NETWORK_MODULES.amd64);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** `wanted`: their names. */
function copyModules(unpacked: string, to: string, wanted: string): void {
  mkdirSync(join(to, 'modules'), { recursive: true });
  const folder = ['lib/modules', 'usr/lib/modules']
    .map((path) => join(unpacked, path))
    .find((path) => existsSync(path));

  for (const path of readdirSync(folder ?? '', { recursive: true, encoding: 'utf8' })) {
    const [, name = ''] = /([^/]+)\.ko(?:\.xz)?$/.exec(path) ?? [];
    if (!wanted.split(' ').includes(name)) continue;
    const copy = join(to, 'modules', basename(path));
    cpSync(join(folder ?? '', path), copy);
    // As Debian 13 has them.
    if (copy.endsWith('.xz')) run('unxz', [copy]);
  }
}

/** The release whose package `ipxe` has ARM64 as well. */
const ARM64_RELEASE = 'trixie';

/** What an emulated ARM64 machine boots: out of Debian's archive for that processor, which this computer's own apt does not know. */
export function unpackArm64(): void {
  const keys = '/usr/share/keyrings/debian-archive-keyring.gpg';
  if (findArm64() !== undefined) return;
  if (!hasCommand('apt-get') || !existsSync(keys)) throw new Error(NEEDS_DEBIAN);

  const folder = mkdtempSync(join(tmpdir(), 'ichor-arm64-'));
  try {
    for (const name of ['lists/partial', 'cache/archives/partial', 'packages'])
      mkdirSync(join(folder, name), { recursive: true });
    const source = `deb [signed-by=${keys}] http://deb.debian.org/debian ${ARM64_RELEASE} main\n`;
    writeFileSync(join(folder, 'sources.list'), source);
    const options = [
      'APT::Architecture=arm64',
      'APT::Architectures::=arm64',
      'APT::Sandbox::User=root',
      'Acquire::Languages=none',
      'Dir::State::status=/dev/null',
      `Dir::Etc::sourcelist=${folder}/sources.list`,
      'Dir::Etc::sourceparts=/dev/null',
      `Dir::State::lists=${folder}/lists`,
      `Dir::Cache=${folder}/cache`,
    ].flatMap((option) => ['-o', option]);
    process.stderr.write('Unpacking a Linux and iPXE for ARM64\n');
    run('apt-get', [...options, '-qq', 'update']);
    const { stdout } = spawnSync('apt-cache', [...options, 'depends', 'linux-image-cloud-arm64'], { encoding: 'utf8' });
    const kernel = /Depends: (linux-image-\S+)/.exec(stdout)?.[1];
    if (kernel === undefined) throw new Error('Debian has no kernel for ARM64');

    const packages = join(folder, 'packages');
    const others = ['busybox-static', 'ipxe', 'openssl', 'libssl3t64', 'libc6', 'zlib1g', 'libzstd1'];
    run('apt-get', [...options, '-qq', 'download', kernel, ...others], packages);
    for (const archive of readdirSync(packages))
      run('dpkg-deb', ['--extract', join(packages, archive), join(folder, 'files')]);
    rmSync(arm64Folder(), { recursive: true, force: true });
    for (const name of ['boot', 'usr/bin/busybox', 'usr/lib/ipxe'])
      cpSync(join(folder, 'files', name), join(arm64Folder(), name), { recursive: true });
    for (const name of ['usr/bin/openssl', ...OPENSSL_LIBRARIES.map((name) => `usr/lib/aarch64-linux-gnu/${name}`)])
      cpSync(realpathSync(join(folder, 'files', name)), join(arm64Folder(), 'openssl', basename(name)));
    copyModules(join(folder, 'files'), arm64Folder(), NETWORK_MODULES.arm64);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
