/**
 * Settings that a node has and the file does not: whether the file had them when it was last applied, whether the node had them before that, or
 * whether somebody has made them there since. The cluster itself remembers that, so that any computer knows it.
 */
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { Notes } from '../../store/notes.ts';
import { read, valueOf, type NodeObservation } from '../facts/observation.ts';
import { MARK_DIGITS, readApplied, type AppliedRecord } from '../machine-config/applied-settings.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import { isOfManifest } from '../machine-config/inert-differences.ts';
import { replacedEntries } from '../machine-config/replaced-entries.ts';
import type { FurtherLook } from './further-looks.ts';
import { readSentSettings, sentMark } from './sent-settings.ts';
import { getRecord, RECORDS } from '../../kubernetes/records.ts';
import { unlessNewer } from '../../base/format-version.ts';
import { map } from '../../kubernetes/objects.ts';

/** Marks such settings. Where the record cannot be read, all of them stay for now. */
export function formerSettingsLook(prunes: boolean, notes?: Notes): FurtherLook {
  return async (seen, { observer, signal }) => {
    if (!seen.nodes.some(hasMore)) return seen;
    const session = observer.kubernetes.session();
    const known = await (session && readRecord(session, signal).then((record) => ({ record }), unlessNewer));
    signal.throwIfAborted();
    const isRecorded = (node: NodeObservation): boolean =>
      known?.record?.applied.has(recordedName(node, known.record)) === true;
    const sent = seen.nodes.every(isRecorded) ? new Set<string>() : await readSentSettings(notes);
    const nodes = seen.nodes.map((node) => {
      const wasSent = ({ place, isDefault }: PlacedDifference): boolean =>
        isDefault !== true && !isRecorded(node) && sent.has(sentMark(node.node, place.slice(0, MARK_DIGITS)));
      if (known === undefined && !prunes) return undecided(node, wasSent);
      const recorded = historyOf(node, known?.record);
      const history = (difference: PlacedDifference): History => (wasSent(difference) ? MAY_GO : recorded(difference));
      return withMarks(node, prunes ? (difference) => (history(difference) === FOUND ? PRUNED : MAY_GO) : history);
    });
    return { ...seen, nodes };
  };
}

function undecided(node: NodeObservation, wasSent: (difference: PlacedDifference) => boolean): NodeObservation {
  const { config } = node.facts;
  if (config.kind === 'unread') return node;
  const differences = config.value.differences.map((one) =>
    !isUnasked(one) ? one : wasSent(one) ? marked(one, MAY_GO) : { ...one, isUndecided: true as const },
  );
  return { ...node, facts: { ...node.facts, config: read({ ...config.value, differences }, config.source) } };
}

type PlacedDifference = ConfigDifference & { readonly place: string };
type History = Pick<ConfigDifference, 'mayGo' | 'wasFound'> & {
  /** Only `--prune` takes it: the file may never have had it. */
  readonly isPruned?: true;
};

export const MAY_GO: History = { mayGo: true };
const PRUNED: History = { mayGo: true, isPruned: true };
const FOUND: History = { wasFound: true };
export const MADE_SINCE: History = {};

/** Before a rename, the record has the node under its old hostname. */
export function recordedName({ node, facts }: NodeObservation, record: AppliedRecord | undefined): string {
  return record?.applied.has(node) === true ? node : (valueOf(facts.identity)?.hostname ?? node);
}

export function historyOf(
  seen: NodeObservation,
  record: AppliedRecord | undefined,
): (difference: PlacedDifference) => History {
  const name = recordedName(seen, record);
  const applied = record?.applied.get(name);
  const found = record?.found.get(name);
  return ({ place, isDefault, formerPlaces = [] }) => {
    const mark = place.slice(0, MARK_DIGITS);
    const former = formerPlaces.map((one) => one.slice(0, MARK_DIGITS));
    if ([mark, ...former].some((one) => found?.has(one) === true)) return FOUND;
    // A record of an earlier Ichor does not say what was found.
    if (isDefault === true) return applied === undefined ? FOUND : MADE_SINCE;
    if (applied?.has(mark) === true) return MAY_GO;
    if (former.length > 0 && former.every((one) => applied?.has(one) === true)) return MAY_GO;
    return found === undefined ? FOUND : MADE_SINCE;
  };
}

/** Undefined when there is none. */
export async function readRecord(
  session: Pick<KubernetesSession, 'objects'>,
  signal: AbortSignal,
): Promise<AppliedRecord | undefined> {
  const found = await getRecord(session.objects, RECORDS.applied, { signal });
  const entries = Object.entries(map(found ?? {}, 'data')).map(([key, text]) => [key, String(text)]);
  return found === undefined ? undefined : readApplied(Object.fromEntries(entries));
}

function hasMore({ facts }: NodeObservation): boolean {
  const config = valueOf(facts.config);
  return config?.differences.some(isUnasked) === true || config?.unwantedStored !== undefined;
}

/** A difference that is not in the file. */
export function isUnasked(difference: ConfigDifference): difference is PlacedDifference {
  return difference.place !== undefined && (difference.change === 'removed' || difference.isDefault === true);
}

/**
 * A manifest that the file had, or that somebody has added since, is a difference although the node has every object that the file has now: Talos
 * would make its objects again. One that was there before may be another text of the file's objects.
 */
export function marked(difference: ConfigDifference, { isPruned, ...history }: History): ConfigDifference {
  const { isInert: _, ...counted } = difference;
  const counts = history.wasFound !== true && isPruned !== true && isOfManifest(difference);
  return { ...(counts ? counted : difference), ...history };
}

function withMarks(seen: NodeObservation, history: (difference: PlacedDifference) => History): NodeObservation {
  const { config } = seen.facts;
  if (config.kind === 'unread') return seen;
  const replaced = replacedEntries(
    config.value.differences,
    'address' in seen.reached ? seen.reached.address : undefined,
  );
  const differences = config.value.differences.map((difference) =>
    isUnasked(difference)
      ? marked(difference, replaced.includes(difference) ? MAY_GO : history(difference))
      : difference,
  );
  const { unwantedStored: stored } = config.value;
  // What the file had is Ichor's to take back. Of what it had not, somebody else is the owner.
  const unwantedStored = stored?.map((difference) => ({
    ...difference,
    mayGo: difference.place !== undefined && history({ ...difference, place: difference.place }).mayGo === true,
  }));
  const value = { ...config.value, differences, ...(unwantedStored === undefined ? {} : { unwantedStored }) };
  return { ...seen, facts: { ...seen.facts, config: read(value, config.source) } };
}
