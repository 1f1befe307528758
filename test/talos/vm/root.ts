/** The root file system of the virtual machine, as a squashfs: Talos' own machined with udev and the disk tools. */
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cachedPart, each, writeFiles, type Files } from '../cluster/parts.ts';
import { talosFiles } from '../cluster/root.ts';
import { labRelease, type TalosVersion } from '../cluster/versions.ts';
import { hasFault } from './downloads.ts';
import { KERNEL_RELEASE, linuxFiles } from './linux.ts';
import { controlPlaneFiles } from './control-plane.ts';
import type { VmRole } from '../cluster/site.ts';

const FOLDERS =
  'boot/EFI mnt .extra opt/containerd/bin opt/containerd/lib etc/iscsi etc/nvme usr/lib/firmware usr/local/etc/containers';

/** machined mounts over these. */
const EMPTY_FILES =
  'usr/lib/udev/hwdb.bin usr/lib/udev/rules.d/99-talos.rules etc/selinux/targeted/contexts/files/file_contexts';
const EMPTY_FILES_OF_1_13 = 'etc/resolv.conf etc/iscsi/initiatorname.iscsi etc/nvme/hostid etc/nvme/hostnqn';

const UDEV_RULES =
  /^(55-dm|60-block|60-persistent-storage(-dm)?|75-net-description|80-net-setup-link|95-dm-notify)\.rules$/;

/** As in Talos, a link gets `enx<MAC>` as an alternative name. */
const LINK_NAMES = `[Match]
OriginalName=*
[Link]
NamePolicy=keep kernel database onboard slot path mac
AlternativeNamesPolicy=database onboard slot path mac
`;

/** Triggering only disks and links saves more than 20 seconds of an emulated boot. */
const UDEVADM = `case "$*" in
  hwdb* | trigger*subsystems*) exit 0 ;;
  trigger*) set -- "$@" --subsystem-match=block --subsystem-match=net ;;
esac
exec /usr/libexec/udevadm "$@"`;

/**
 * Talos kills cryptsetup after about 20 seconds, so it gets a high priority, a cheap key derivation and a small header. If a killed one has
 * left its mapping, Talos 1.14.1 panics at each retry: `status`, the first call of a retry, removes it. Exit code 2 means a wrong key.
 */
const CRYPTSETUP = `renice -n -20 -p $$ || true
case "$1" in
  status) [ ! -e "/dev/mapper/$2" ] || dmsetup remove "$2" || true ;;
  luksFormat) set -- "$@" --pbkdf-memory=32 --pbkdf-force-iterations=4 --luks2-keyslots-size=1m ;;
  luksAddKey | luksChangeKey) set -- "$@" --pbkdf-memory=32 --pbkdf-force-iterations=4 ;;
  luksOpen) if echo "$*" | grep -q luks2-u- && ${hasFault('keys-unavailable')}; then exit 2; fi ;;
esac
exec /usr/libexec/cryptsetup "$@"`;

/** Builds what is missing. */
export async function rootImage(talos: TalosVersion, role: VmRole): Promise<string> {
  const { system } = linuxFiles();
  const files: Files = {
    ...(await talosFiles(talos)),
    ...each(FOLDERS, 'folder'),
    ...each(EMPTY_FILES, { text: '' }),
    ...(talos.startsWith('1.13.') && each(EMPTY_FILES_OF_1_13, { text: '' })),
    ...each('usr/bin/poweroff usr/bin/shutdown usr/bin/reboot usr/bin/dashboard usr/bin/sandboxd', { link: 'init' }),
    'usr/bin/runc': { link: 'crun' },
    'usr/bin/modprobe': { link: 'kmod' },
    'usr/bin/udevadm': { script: UDEVADM },
    'usr/bin/systemd-udevd': { link: '../libexec/udevadm' },
    'usr/libexec/udevadm': { copy: join(system, 'usr/bin/udevadm') },
    'usr/lib/systemd/network/99-default.link': { text: LINK_NAMES },
    'usr/bin/cryptsetup': { script: CRYPTSETUP },
    'usr/libexec/cryptsetup': { copy: join(system, 'usr/bin/cryptsetup') },
    [`usr/lib/modules/${labRelease(talos).kernel}`]: { link: KERNEL_RELEASE },
    'usr/share/xfsprogs/mkfs/lts_6.18.conf': { link: 'lts_6.12.conf' },
    'etc/lvm/lvm.conf': { text: 'backup {\n  backup = 0\n  archive = 0\n}\n' },
    ...(role !== 'worker' && (await controlPlaneFiles())),
  };
  const part = cachedPart(`vm-root-${talos}`, [system, files, UDEV_RULES.source], (folder) => {
    const tree = join(folder, 'tree');
    execFileSync('cp', ['-a', system, tree]);
    const rules = join(tree, 'usr/lib/udev/rules.d');
    for (const name of readdirSync(rules)) if (!UDEV_RULES.test(name)) rmSync(join(rules, name));
    rmSync(join(tree, 'usr/lib/systemd/network'), { recursive: true });
    writeFiles(tree, files);
    squash(tree, join(folder, 'root.sqsh'));
  });

  return join(part, 'root.sqsh');
}

/** Replaces the folder with an image of it. Nothing is compressed, since the emulated processor would have to unpack it. */
export function squash(tree: string, image: string): void {
  execFileSync('mksquashfs', [
    tree,
    image,
    '-noI',
    '-noD',
    '-noF',
    '-no-xattrs',
    '-no-duplicates',
    '-all-root',
    '-no-progress',
  ]);
  rmSync(tree, { recursive: true });
}
