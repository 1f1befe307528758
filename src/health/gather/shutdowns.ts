/** Looks for a file system that the kernel has shut down. Talos goes on reporting its volume as ready and mounted. */
import { isContainer } from '../../catalog/platforms.ts';
import type { HealthNode } from '../check.ts';
import type { NodeReadings } from '../evidence.ts';
import { notableLines, withTimestamps } from './log-lines.ts';
import type { NodeReading } from './node-state.ts';

const SHUT_DOWN = /has been shut down|Shutting down filesystem|Remounting filesystem read-only/;

/** The errors of disks and file systems, and the lines that tell a node's own disks from network volumes. */
const OF_STORAGE = /XFS|EXT4|BTRFS|error, dev|I\/O error|scsi |sd \d|nvme |ata\d/;

/** Returns the kernel's lines about storage if one of them reports a shutdown. The rule `disk-errors` judges them. */
export async function readShutdowns(
  node: HealthNode,
  { options, onUnread }: Pick<NodeReading, 'options' | 'onUnread'>,
): Promise<Partial<NodeReadings>> {
  if (node.kind !== 'open' || isContainer(node.spec)) return {};

  const lines: string[] = [];
  try {
    for await (const line of node.session.dmesg({}, options)) if (OF_STORAGE.test(line)) lines.push(line);
  } catch (reason) {
    onUnread('the kernel log', reason);
  }

  if (!lines.some((line) => SHUT_DOWN.test(line))) return {};

  return { logs: { kernel: notableLines('kernel', withTimestamps(lines)) } };
}
