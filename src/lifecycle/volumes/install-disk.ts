/**
 * Which of a machine's own disks its config tells Talos to install on. This is found out before the config is sent: nothing asks again
 * before that disk is written over, and with a selector that matches nothing the node stays in maintenance without a word.
 */
import { describeDisk } from '../../images/disks/disk.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import type { DiskSelector } from '../../spec/model.ts';
import type { ObservedDisk } from '../../observe/facts/observation.ts';
import { installTargetOf } from './install-target.ts';

export type InstallDisk =
  | { readonly kind: 'found'; readonly disk: ObservedDisk }
  /** Talos takes the first; which that is can change between boots. */
  | { readonly kind: 'ambiguous'; readonly disks: readonly ObservedDisk[] }
  | { readonly kind: 'missing'; readonly why: string }
  /** The node has not listed the links of its disks yet. */
  | { readonly kind: 'unread'; readonly why: string }
  /** Only Talos itself can tell: it may be any disk. */
  | { readonly kind: 'unjudged'; readonly why: string }
  /** The config asks for no install. */
  | { readonly kind: 'none' };

/** `config`: the rendered one, since patches may change the disk. */
export function resolveInstallDisk(config: string, disks: readonly ObservedDisk[]): InstallDisk {
  const target = installTargetOf(config);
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

/** For a person to recognise the disk by, with what is on it now. Undefined where it is not known for sure which it is. */
export function installDiskText(config: string, disks: readonly ObservedDisk[]): string | undefined {
  const chosen = resolveInstallDisk(config, disks);
  if (chosen.kind !== 'found') return undefined;
  const { contents, isUnread } = chosen.disk;
  const known = contents.length === 0 ? 'nothing is on it' : `holds ${contents.join(', ')}`;
  return `${describeDisk(chosen.disk)}; ${isUnread === true ? 'Talos has not read yet what is on it' : known}`;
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

const LINKS = '/dev/disk/';

function resolvePath(path: string, disks: readonly ObservedDisk[]): InstallDisk {
  const usable = disks.filter((disk) => !disk.readonly && !disk.cdrom);
  const disk = usable.find(({ devPath, symlinks = [] }) => devPath === path || symlinks.includes(path));
  if (disk) return { kind: 'found', disk };
  if (path.startsWith(LINKS) && disks.every(({ symlinks = [] }) => symlinks.length === 0))
    return { kind: 'unread', why: `the links of its disks, of which ${path} must be one` };
  const folder = path.startsWith(LINKS) ? path.slice(0, path.lastIndexOf('/') + 1) : undefined;
  return {
    kind: 'missing',
    why: `${path} does not exist; there ${usable.length === 0 ? 'are no disks' : `are ${usable.map((one) => withLinks(one, folder)).join('; ')}`}`,
  };
}

/** With its names in the folder in which a link was looked for. */
function withLinks(disk: ObservedDisk, folder: string | undefined): string {
  const links = folder === undefined ? [] : (disk.symlinks ?? []).filter((link) => link.startsWith(folder));
  return links.length === 0 ? describeDisk(disk) : `${describeDisk(disk)} (${links.join(', ')})`;
}
