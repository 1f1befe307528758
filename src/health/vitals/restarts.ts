/** Notices that a node has restarted, and whether anything announced it. Pure. */
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { isNewer } from '../newer-versions.ts';
import { REMEMBERED_MS, type History } from './history.ts';
import type { Restart } from './vitals.ts';

/** What a node's event stream has shown of the end of this boot. */
export type NoticeOf = (node: string, bootId: string) => Restart['notice'];

type Boot = History['boots'][string];

/**
 * Before Talos 1.14, the boot id is in a file that only `os:admin` may read. The Node has it too, once the kubelet has started. An id that is
 * only unread for a moment is never replaced, since that of a container has another form.
 */
function bootIdOf(
  { bootId, talos = '', kubernetesNode }: NodeEvidence['facts'],
  isReader: boolean,
): string | undefined {
  return bootId ?? (isReader && isNewer('v1.14.0', talos) ? kubernetesNode?.bootId : undefined);
}

export function nextBoots(before: History['boots'], evidence: Evidence, noticeOf: NoticeOf): History['boots'] {
  const entries = evidence.nodes.flatMap((node) => {
    const boot = nextBoot(before[node.name], node, evidence, noticeOf);

    return boot === undefined ? [] : [[node.name, boot] as const];
  });

  return Object.fromEntries(entries);
}

function nextBoot(
  before: Boot | undefined,
  node: NodeEvidence,
  { at, run, isTalosReader }: Evidence,
  noticeOf: NoticeOf,
): Boot | undefined {
  const { talos, schematic, kubernetesNode } = node.facts;
  const id = bootIdOf(node.facts, isTalosReader === true);
  const isInRun = run !== undefined && (run.nodes === 'any' || run.nodes.includes(node.name));
  const isExpected = isInRun || kubernetesNode?.schedulable === false || node.reached.kind === 'maintenance';
  if (id === undefined || talos === undefined)
    return before && { ...before, isExpected: before.isExpected || isExpected };

  const image = `${talos} ${schematic ?? before?.image.split(' ')[1] ?? ''}`;
  if (before === undefined) return { id, image, seenAt: at, isExpected };

  if (before.id === id) {
    const isRecent = before.restart !== undefined && at - before.restart.at < REMEMBERED_MS;
    return { id, image, seenAt: at, isExpected, restart: isRecent ? before.restart : undefined };
  }

  const isAnnounced = before.isExpected || isExpected || before.image !== image;
  const notice = isAnnounced ? 'announced' : noticeOf(node.name, before.id);

  return { id, image, seenAt: at, isExpected, restart: { at, after: before.seenAt, notice } };
}

/** When the node came back from a crash, a reset or a power cut, and how that is known. */
export function unexpectedRestartOf({ vitals, facts }: NodeEvidence): { at: number; sign: string } | undefined {
  const { restart, kernel = [], mounts = [] } = vitals ?? {};
  if (restart?.notice === 'announced') return undefined;

  // Talos unmounts EPHEMERAL in every orderly shutdown. Otherwise XFS replays its log at the next boot.
  const source = mounts.find(({ path }) => path === '/var')?.source;
  const mount = kernel.find(({ kind, subject }) => kind.startsWith('xfs-') && `/dev/${subject}` === source);
  if (mount?.kind === 'xfs-clean') return undefined;
  if (mount !== undefined) return { at: restart?.at ?? mount.at, sign: 'EPHEMERAL had not been unmounted' };

  const hasMountedEphemeral = facts.services?.some(({ id }) => id === 'kubelet') === true;
  if (restart?.notice !== 'none' || !hasMountedEphemeral) return undefined;

  return { at: restart.at, sign: 'there was no cordon, no shutdown sequence and no new image' };
}
