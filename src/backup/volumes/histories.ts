/** Groups a PVC's backups into histories, and says which backup a restore takes. Pure (docs/design/41-volume-backups.md). */
import type { VolumeBackup } from './port.ts';

export interface History {
  readonly id: string;
  /** Its backup that a restore takes. */
  readonly newest: VolumeBackup;
  /** It holds the files that a restore has replaced, so it is taken only by name. */
  readonly isReplaced: boolean;
  /** It went on in another folder, as it does after a restore. */
  readonly wasRestored: boolean;
}

/** The line in a folder's mark. */
export interface HistoryMark {
  readonly history: string;
  /** When the folder began or took over the history, in milliseconds since the epoch. */
  readonly since: number;
  /** A restore has filled the folder. */
  readonly isRestored: boolean;
  /** The folder's name, if it is unknown whether its history began with a loss. */
  readonly unclearFolder?: string;
}

/** Undefined unless the text has the form that the feature's script writes. */
export function parseHistoryMark(text: string): HistoryMark | undefined {
  const [, history, seconds, folder = '', origin] =
    /^([0-9a-f]{8}) (\d{1,12}) ([a-z0-9._-]+) (new|restored|unknown)$/m.exec(text) ?? [];

  return history === undefined
    ? undefined
    : {
        history,
        since: Number(seconds) * 1_000,
        isRestored: origin === 'restored',
        unclearFolder: origin === 'unknown' ? folder : undefined,
      };
}

/**
 * The histories that a PVC had at a time, the one that began last first. A folder that a rebuild has left on its disk is still backed up
 * after a restore into a new folder, so within a history the later folder wins over the later backup.
 */
export function historiesOf(backups: readonly VolumeBackup[], claim: string, until = Infinity): readonly History[] {
  const usable = backups
    .filter((backup) => backup.claim === claim && backup.takenAt <= until && backup.isIncomplete !== true)
    .toSorted((one, other) => other.since - one.since || other.takenAt - one.takenAt);

  return usable
    .filter((backup) => usable.find(({ history }) => history === backup.history) === backup)
    .map((newest) => ({
      id: newest.history,
      newest,
      isReplaced: newest.occasion === 'before-restore',
      wasRestored: usable.some(({ history, since }) => history === newest.history && since !== newest.since),
    }));
}

export type BackupChoice =
  | { readonly kind: 'none' }
  | { readonly kind: 'chosen'; readonly backup: VolumeBackup }
  /** `histories` has two or more, and `suggested` is the one that the present folder has succeeded. It is undefined if that is unclear. */
  | { readonly kind: 'open'; readonly histories: readonly History[]; readonly suggested: History | undefined };

/** `named` holds the ids that the user has given, for this PVC or others. `mark` is that of the PVC's present folder. */
export function chooseBackup(
  histories: readonly History[],
  named: readonly string[],
  mark: HistoryMark | undefined,
): BackupChoice {
  const wanted = histories.filter(({ id }) => named.includes(id));
  const candidates = wanted.length > 0 ? wanted : histories.filter(({ isReplaced }) => !isReplaced);
  const [first, second] = candidates;

  if (first === undefined) return { kind: 'none' };
  if (second === undefined) return { kind: 'chosen', backup: first.newest };

  const present = candidates.find(({ id }) => id === mark?.history);
  const likely = unrestoredHistory(candidates, mark) ?? present ?? first;

  return { kind: 'open', histories: candidates, suggested: unclearHistory(candidates, mark) ? undefined : likely };
}

/**
 * The history whose files the present folder lacks, because it began afresh. After several losses without a restore it is the first one, since
 * the later ones began without its files. A restore of any history settles all before it.
 */
export function unrestoredHistory(histories: readonly History[], mark: HistoryMark | undefined): History | undefined {
  if (mark?.isRestored === true) return undefined;

  const former = histories.filter(({ id, isReplaced }) => !isReplaced && id !== mark?.history);

  if (mayGoOnIn(mark?.unclearFolder, former[0])) return undefined;

  return (
    former.find(
      ({ wasRestored, newest }, index) =>
        wasRestored || (newest.isFresh !== true && mayGoOnIn(newest.folder, former[index + 1])),
    ) ?? former.at(-1)
  );
}

/**
 * Leaves out the histories whose loss somebody has accepted. `folder` is the name of the PVC's present one. A history that has been backed
 * up from there since is in use again, so the acceptance does not cover its next loss.
 */
export function withoutAccepted(
  histories: readonly History[],
  accepted: readonly { readonly history: string; readonly after: number }[],
  folder: string | undefined,
): readonly History[] {
  return histories.filter(
    ({ id, newest }) =>
      !accepted.some(({ history, after }) => history === id && (newest.takenAt <= after || newest.folder !== folder)),
  );
}

/** Without a wipe or a new folder, a history may have ended only because the application deleted its mark. */
function mayGoOnIn(folder: string | undefined, history: History | undefined): boolean {
  return history !== undefined && history.newest.folder === folder && history.newest.occasion !== 'before-wipe';
}

/** The history before the folder's own, if Ichor cannot tell whether its files were lost. */
export function unclearHistory(histories: readonly History[], mark: HistoryMark | undefined): History | undefined {
  const former = histories.find(({ id, isReplaced }) => !isReplaced && id !== mark?.history);

  return mayGoOnIn(mark?.unclearFolder, former) ? former : undefined;
}

/** The newest backup of the files that the folder has now. */
export function presentBackup(
  backups: readonly VolumeBackup[],
  claim: string,
  mark: HistoryMark | undefined,
): VolumeBackup | undefined {
  return historiesOf(backups, claim).find(({ id }) => id === mark?.history)?.newest;
}

/** The arguments of `ichor` that restore these PVCs from these histories. */
export function restoreArguments(chosen: readonly Pick<VolumeBackup, 'claim' | 'history'>[]): readonly string[] {
  const claims = chosen.map(({ claim }) => claim);
  const histories = new Set(chosen.map(({ history }) => history));

  return ['restore', '--volumes', claims.join(','), '--history', [...histories].join(',')];
}
