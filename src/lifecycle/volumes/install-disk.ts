/**
 * Resolves a config's install disk among the machine's disks before the config is sent. Talos overwrites that disk without asking, and
 * silently stays in maintenance mode if the selector matches nothing.
 */
import { describeDisk } from '../../images/disks/disk.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import type { DiskSelector } from '../../spec/model.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import type { InstallTarget } from '../../talos/effective/storage.ts';
import { installTargetOf } from './install-target.ts';
import { contentLinkIn } from '../../spec/lint/disk-choice.ts';

export type InstallDisk =
  | { readonly kind: 'found'; readonly disk: ObservedDisk }
  /** Several disks match. Talos takes the first, and the order can change between boots. */
  | { readonly kind: 'ambiguous'; readonly disks: readonly ObservedDisk[] }
  | { readonly kind: 'missing'; readonly why: string }
  /** The node has not listed its disks' symlinks yet. */
  | { readonly kind: 'unread'; readonly why: string }
  /** Ichor cannot evaluate the selector, so any disk may match. */
  | { readonly kind: 'unjudged'; readonly why: string }
  /** The config asks for no install. */
  | { readonly kind: 'none' };

/** `config` must be the rendered config, since patches may change the disk. */
export function resolveInstallDisk(config: string, disks: readonly ObservedDisk[]): InstallDisk {
  return resolveInstallTarget(installTargetOf(config), disks);
}

export function resolveInstallTarget(target: InstallTarget, disks: readonly ObservedDisk[]): InstallDisk {
  switch (target.kind) {
    case 'none':
      return target;
    case 'path':
      return resolvePath(target.path, disks);
    case 'expression':
      return resolveSelector(target.match, disks);
    case 'selector':
      return resolveSelector(target.selector, disks);
  }
}

/** The link by which the config selects its install disk, if it is one that the disk loses with its contents. */
export function contentLinkOf(config: string): string | undefined {
  const target = installTargetOf(config);
  if (target.kind === 'path') return contentLinkIn(target);
  return target.kind === 'expression' ? contentLinkIn({ expression: target.match }) : undefined;
}

/** Describes the install disk and its current contents for the user. Undefined if the disk is not certain. */
export function installDiskText(config: string, disks: readonly ObservedDisk[]): string | undefined {
  const chosen = resolveInstallDisk(config, disks);
  if (chosen.kind !== 'found') return undefined;

  const { contents, isUnread, transport, model = 'disk' } = chosen.disk;
  // The boot medium is easily taken for the disk, since it often is /dev/sda.
  const shown = transport === 'usb' ? { ...chosen.disk, model: `${model} on USB` } : chosen.disk;
  const known = contents.length === 0 ? 'no known content; it will be overwritten' : `holds ${contents.join(', ')}`;

  return `${describeDisk(shown)}; ${isUnread === true ? 'Talos has not read its contents yet' : known}`;
}

function resolveSelector(selector: DiskSelector | string, disks: readonly ObservedDisk[]): InstallDisk {
  // `system_disk` is false for every disk while Talos looks for one to install on (blockhelpers `MatchDisks`).
  const resolved = resolveDiskSelector(selector, { disks, systemDisk: '' });
  if (resolved.kind === 'none') return { kind: 'missing', why: resolved.why };
  if (resolved.kind === 'unknown') return { kind: 'unjudged', why: resolved.why };

  const taken = resolved.kind === 'one' ? [resolved.disk] : resolved.disks;
  const found = disks.filter(({ devPath }) => taken.some((disk) => disk.devPath === devPath));
  const [first] = found;

  return found.length === 1 && first !== undefined
    ? { kind: 'found', disk: first }
    : { kind: 'ambiguous', disks: found };
}

export function isDiskAt({ devPath, symlinks = [] }: ObservedDisk, path: string): boolean {
  return devPath === path || symlinks.includes(path);
}

const LINKS = '/dev/disk/';

function resolvePath(path: string, disks: readonly ObservedDisk[]): InstallDisk {
  const usable = disks.filter((disk) => !disk.readonly && !disk.cdrom);
  const disk = usable.find((one) => isDiskAt(one, path));
  if (disk) return { kind: 'found', disk };
  if (path.startsWith(LINKS) && disks.every(({ symlinks = [] }) => symlinks.length === 0))
    return { kind: 'unread', why: `the links of its disks, of which ${path} must be one` };

  const folder = path.startsWith(LINKS) ? path.slice(0, path.lastIndexOf('/') + 1) : undefined;
  return {
    kind: 'missing',
    why: `${path} does not exist; there ${usable.length === 0 ? 'are no disks' : `are ${usable.map((one) => withLinks(one, folder)).join('; ')}`}`,
  };
}

/** Describes a disk, including its symlinks in `folder`. */
function withLinks(disk: ObservedDisk, folder: string | undefined): string {
  const links = folder === undefined ? [] : (disk.symlinks ?? []).filter((link) => link.startsWith(folder));
  return links.length === 0 ? describeDisk(disk) : `${describeDisk(disk)} (${links.join(', ')})`;
}
