/** Builds the web view of a cluster's backups and certificates. */
import type { PollResult } from '../../app/watch/state.ts';
import { sourceText, type BackupSource } from '../../backup/names.ts';
import { nodeNames } from '../../base/node-names.ts';
import type { ClaimEvidence } from '../../health/gather/volume-backups.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { hasVolumeBackup } from '../../spec/volume-backup.ts';
import { causeNote, notCheckedNotes, scheduleOf } from './cluster-view.ts';
import type { Badge, Note, ProtectionView } from './model.ts';

const EXPIRY_TONES = { valid: 'good', expiring: 'warning', expired: 'bad', revoked: 'bad' } as const;

const TAKEN_BY: Readonly<Record<BackupSource, string>> = {
  ichor: 'Ichor',
  'talos-backup': 'talos-backup',
  automatic: 'a run, before its changes',
  daily: 'Ichor, daily',
};

const NO_VOLUMES: Note = {
  tone: 'idle',
  text: 'These etcd backups contain the Kubernetes objects, but no volume data.',
  hint: 'The feature `volume-backup` backs up local-path PVCs. Longhorn and Ceph have their own tools.',
};

const PROTECTION_RULES: ReadonlySet<string> = new Set([
  'backup-old',
  'certificate-expires',
  'talosconfig-expires',
  'volume-backup-failed',
  'volume-not-covered',
  'volume-not-restored',
  'volume-backup-unclaimed',
  'volumes-on-dead-node',
  'volume-history-unclear',
]);

function claimBadge(
  { coverage, folder, backedUpAt, overdueAt = Infinity, unrestored, excuse }: ClaimEvidence,
  now: number,
): Badge {
  if (unrestored !== undefined && excuse !== 'accepted')
    return { word: 'not restored', tone: excuse === undefined ? 'bad' : 'warning' };
  if (coverage !== 'covered') return { word: 'not covered', tone: 'warning' };
  if (folder === 'empty') return { word: 'empty', tone: 'idle' };
  if (backedUpAt === undefined) return { word: 'no backup', tone: 'warning' };

  return now > overdueAt ? { word: 'overdue', tone: 'warning' } : { word: 'saved', tone: 'good' };
}

function volumeRows({ evidence: { volumeBackups, localClaims, at } }: PollResult): ProtectionView['volumes'] {
  const judged = (volumeBackups?.claims ?? []).map((one) => ({
    claim: one.claim,
    node: one.node,
    backedUpAt: one.excuse === 'accepted' ? one.backedUpAt : (one.unrestored?.takenAt ?? one.backedUpAt),
    ...claimBadge(one, at),
  }));

  const word = volumeBackups?.whyUnread === undefined ? 'no known backup' : 'backups not listed';
  const others = (localClaims ?? [])
    .filter(({ claim }) => !judged.some((row) => row.claim === claim))
    .map(({ claim, node }) => ({ claim, node, backedUpAt: undefined, word, tone: 'idle' as const }));
  if (judged.length + others.length === 0) return undefined;

  return [...judged, ...others].toSorted((left, right) => left.claim.localeCompare(right.claim));
}

/** Without this note, a missing table would mean that the cluster has no PVCs. */
function unreadClaimsNotes({ observation: { kubernetes, nodes }, evidence }: PollResult): readonly Note[] {
  if (nodes.every(({ reached }) => reached.kind === 'maintenance')) return [];

  const why = kubernetes.kind === 'unread' ? kubernetes.why : evidence.unreadFacts?.['localClaims'];
  return why === undefined ? [] : [{ tone: 'warning', text: `The PVCs cannot be read: ${why}.` }];
}

const REHEARSED_BACKUPS: Note = { tone: 'idle', text: 'A rehearsal takes no backups.' };

export function protectionView(result: PollResult, isRehearsal = false): ProtectionView {
  const { backups, certificates, causes, observation } = result;
  const { tone, text, hint } = isRehearsal ? REHEARSED_BACKUPS : scheduleOf(result);
  const away = observation.nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [] : node));

  return {
    place: backups.kind === 'read' ? backups.source : undefined,
    backups: (valueOf(backups) ?? []).map((backup) => ({
      takenAt: backup.takenAt,
      sizeBytes: backup.sizeBytes,
      source: sourceText(backup, TAKEN_BY[backup.source]),
      location: backup.location,
    })),
    noBackups: `There is no backup.${isRehearsal ? '' : ' `ichor backup` takes one.'}`,
    volumes: volumeRows(result),
    certificates: certificates
      .map(({ name, source, place, state, expiresAt, renewal, fix }) => ({
        name,
        place: source === 'bundle' ? 'bundle' : place,
        word: state,
        tone: EXPIRY_TONES[state],
        expiresAt: expiresAt === undefined ? undefined : Date.parse(expiresAt),
        renewal: state === 'valid' ? renewal : fix,
      }))
      .toSorted((left, right) => Number(left.tone === 'good') - Number(right.tone === 'good')),
    notes: [
      ...(backups.kind === 'read'
        ? []
        : [{ tone: 'bad' as const, text: `The backups cannot be listed: ${backups.why}.` }]),
      ...(result.spec.running === undefined ? unreadClaimsNotes(result) : []),
      ...causes.filter(({ rule }) => PROTECTION_RULES.has(rule)).map(causeNote),
      ...(result.spec.running === undefined
        ? [{ tone, text, hint }, ...(hasVolumeBackup(result.spec) ? [] : [NO_VOLUMES])]
        : notCheckedNotes(result)),
      ...(away.length === 0
        ? []
        : [{ tone: 'idle' as const, text: `The certificates of ${nodeNames(away)} cannot be read now.` }]),
    ],
  };
}
