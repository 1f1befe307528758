/**
 * Rook takes no disk with the label of another Ceph cluster. Since Ceph 19 the label has copies at 1, 10, 100 and 1000 GiB (rook/rook#15545).
 * Talos' fast wipe zeroes only both ends of a disk, and its discard need not erase anything (`FastWipe` in go-blockdevice).
 */
import { shellWord } from '../../base/shell-word.ts';
import { foreignKindOf } from '../../images/disks/foreign.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';

/** For a node whose whole cluster is built anew. */
export function oldOsdFindings(seen: NodeObservation): readonly Finding[] {
  const osds = osdsOf(seen);
  if (osds.length === 0) return [];
  const message = `${seen.node} has ${osds.join(', ')}: Rook in the new cluster takes no disk of an earlier Ceph cluster`;
  return [{ ...byRule('ceph-disk-left'), node: seen.node, message, hint: zeroingHint(seen) }];
}

/** `wiped` has the paths of the disks that get Talos' fast wipe. */
export function osdLabelFindings(seen: NodeObservation, wiped: readonly string[]): readonly Finding[] {
  const osds = osdsOf(seen, wiped);
  if (osds.length === 0) return [];
  const message = `the wipe of ${seen.node} can leave copies of the label of ${osds.join(', ')}, above all on a hard disk. Rook then refuses the disk`;
  return [{ ...byRule('ceph-disk-left'), node: seen.node, message, hint: zeroingHint(seen) }];
}

function osdsOf({ facts }: NodeObservation, among?: readonly string[]): readonly string[] {
  return (valueOf(facts.disks) ?? [])
    .filter(({ devPath }) => among?.includes(devPath) ?? true)
    .flatMap(({ foreign = [] }) => foreign.filter((text) => foreignKindOf(text) === 'ceph'));
}

function zeroingHint({ node }: NodeObservation): string {
  return `If Ceph needs the disk again and its data may go, run \`ichor talosctl ${shellWord(node)} -- wipe disk DEVICE --method ZEROES\` afterwards, which can take hours. Look up the device first: a reboot can change its name.`;
}
