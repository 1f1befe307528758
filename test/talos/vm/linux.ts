/** The kernel and the disk tools of the virtual machine. They come from Debian 13, since Talos needs newer ones than Debian 12 has. */
import { execFileSync } from 'node:child_process';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cachedPart, download, LAYOUT, linkCommands, writeFiles } from '../cluster/parts.ts';

/** Talos 1.13 and 1.14 ship Linux 6.18 too. */
export const KERNEL_RELEASE = '6.18.15+deb13-cloud-amd64';

const PACKAGES =
  'busybox-static udev kmod xfsprogs e2fsprogs dosfstools mtools cryptsetup-bin lvm2 dmsetup mdadm iptables nftables crun netbase zlib1g';

const SOURCES = ['trixie', 'trixie-backports']
  .map(
    (suite) =>
      `deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian ${suite} main\n`,
  )
  .join('');

const UNPACK = `dpkg-deb --fsys-tarfile "$1" |
  tar -x --keep-directory-symlink --exclude=./usr/share/doc --exclude=./usr/share/man --exclude=./usr/share/locale -C "$2"`;

export function linuxFiles(): { readonly system: string; readonly kernel: string } {
  const part = cachedPart('vm-linux', [KERNEL_RELEASE, PACKAGES, SOURCES, UNPACK, LAYOUT], (folder) => {
    const system = unpack(folder, PACKAGES.split(' '), [`linux-image-${KERNEL_RELEASE}`]);
    renameSync(join(system, `boot/vmlinuz-${KERNEL_RELEASE}`), join(folder, 'vmlinuz'));
    rmSync(join(system, 'boot'), { recursive: true });
    execFileSync('find', [join(system, 'usr/lib/modules'), '-name', '*.ko.xz', '-exec', 'unxz', '{}', '+']);
    execFileSync('depmod', ['--basedir', system, KERNEL_RELEASE]);
    linkCommands(system);
  });
  return { system: join(part, 'system'), kernel: join(part, 'vmlinuz') };
}

/** What the installer calls on a BIOS machine. The GRUB of Debian 12 cannot read the file system that this mkfs.xfs makes. */
export function grubFiles(): string {
  const packages = ['grub-pc-bin', 'grub2-common', 'grub-common', 'xfsprogs'];
  return join(
    cachedPart('vm-grub', [packages, SOURCES, UNPACK, LAYOUT], (folder) => void unpack(folder, packages, [])),
    'system',
  );
}

/** Returns the folder with the packages' files. apt gets its own lists, so the computer's packages stay as they are. */
function unpack(folder: string, packages: readonly string[], alone: readonly string[]): string {
  const system = join(folder, 'system');
  const apt = join(folder, 'apt');
  const archives = join(folder, 'apt/archives');
  writeFiles(apt, {
    'sources.list': { text: SOURCES },
    status: { text: '' },
    'lists/partial': 'folder',
    cache: 'folder',
  });
  download(archives, packages, alone, [
    `Dir::Etc::SourceList=${apt}/sources.list`,
    'Dir::Etc::SourceParts=-',
    `Dir::State::Lists=${apt}/lists`,
    `Dir::State::status=${apt}/status`,
    `Dir::Cache=${apt}/cache`,
  ]);
  writeFiles(system, LAYOUT);
  for (const archive of readdirSync(archives))
    execFileSync('sh', ['-c', UNPACK, 'sh', join(archives, archive), system]);
  rmSync(apt, { recursive: true });

  return system;
}

/** The files of these modules and of those that they need, in the order of loading. Built-in modules have none. */
export function moduleFiles(names: readonly string[]): readonly string[] {
  const args = ['--dirname', linuxFiles().system, '--set-version', KERNEL_RELEASE, '--show-depends', '--all', ...names];
  const lines = execFileSync('modprobe', args, { encoding: 'utf8' }).split('\n');
  return [...new Set(lines.flatMap((line) => /^insmod (\S+)/.exec(line)?.[1] ?? []))];
}
