/**
 * Classifies settings that a node has and the cluster file lacks: removed from the file, present before the first apply, or added on the node
 * since. The record is stored in the cluster, so every computer sees it.
 */
import type { KubernetesSession } from '../../kubernetes/port.ts';
import type { Notes } from '../../store/notes.ts';
import { read, valueOf, type NodeObservation } from '../facts/observation.ts';
import { MARK_DIGITS, readApplied, type AppliedRecord } from '../machine-config/applied-settings.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import { isInlineManifestChange } from '../machine-config/inert-differences.ts';
import { replacedEntries } from '../machine-config/replaced-entries.ts';
import type { ObservationPass } from './passes.ts';
import { readSentSettings, sentSettingKey } from './sent-settings.ts';
import { getRecord, RECORDS } from '../../kubernetes/records.ts';
import { TolerantReads } from '../facts/failed-reads.ts';

/** Marks each setting that the cluster file lacks with its origin. If the record is unreadable, settings of unknown origin are not removed yet. */
export function formerSettingsPass(prunes: boolean, notes?: Notes): ObservationPass {
  return async (observation, { observer, signal }) => {
    const seen = { ...observation, nodes: observation.nodes.map((node) => markStagedChanges(node, prunes)) };
    if (!seen.nodes.some(hasExtraSettings)) return seen;

    const session = observer.kubernetes.session();
    const reads = new TolerantReads(signal);
    const known =
      session &&
      (await reads.read(
        'appliedRecord',
        readRecord(session, signal).then((record) => ({ record })),
      ));
    const isRecorded = (node: NodeObservation): boolean =>
      known?.record?.applied.has(recordedName(node, known.record)) === true;
    const sent = seen.nodes.every(isRecorded) ? new Set<string>() : await readSentSettings(notes);
    const nodes = seen.nodes.map((node) => {
      const wasSent = ({ place, isDefault }: PlacedDifference): boolean =>
        isDefault !== true && !isRecorded(node) && sent.has(sentSettingKey(node.node, place.slice(0, MARK_DIGITS)));
      if (known === undefined && !prunes) return markUndecidedSettings(node, wasSent);

      const recorded = settingProvenance(node, known?.record);
      const history = (difference: PlacedDifference): SettingProvenance =>
        wasSent(difference) ? REMOVABLE : recorded(difference);
      return withMarks(node, prunes ? (difference) => (history(difference) === FOUND ? PRUNED : REMOVABLE) : history);
    });

    return { ...reads.addTo(seen), nodes };
  };
}

/** Only `--prune` discards what somebody else has staged. */
function markStagedChanges(node: NodeObservation, prunes: boolean): NodeObservation {
  const { config } = node.facts;
  if (config.kind === 'unread' || config.value.unwantedStored === undefined) return node;
  const mayGo = prunes || config.value.isStagedByIchor === true;
  const unwantedStored = config.value.unwantedStored.map((difference) => ({ ...difference, mayGo }));
  return { ...node, facts: { ...node.facts, config: read({ ...config.value, unwantedStored }, config.source) } };
}

function markUndecidedSettings(
  node: NodeObservation,
  wasSent: (difference: PlacedDifference) => boolean,
): NodeObservation {
  const { config } = node.facts;
  if (config.kind === 'unread') return node;

  const differences = config.value.differences.map((one) =>
    !isUnrequestedChange(one)
      ? one
      : wasSent(one)
        ? withProvenance(one, REMOVABLE)
        : { ...one, isUndecided: true as const },
  );

  return { ...node, facts: { ...node.facts, config: read({ ...config.value, differences }, config.source) } };
}

type PlacedDifference = ConfigDifference & { readonly place: string };
type SettingProvenance = Pick<ConfigDifference, 'mayGo' | 'wasFound'> & {
  /** The setting is removed only because of `--prune`; the file may never have had it. */
  readonly isPruned?: true;
};

export const REMOVABLE: SettingProvenance = { mayGo: true };
const PRUNED: SettingProvenance = { mayGo: true, isPruned: true };
const FOUND: SettingProvenance = { wasFound: true };
export const ADDED_ON_NODE: SettingProvenance = {};

/** The node's name in the record of applied settings. Until a rename is applied, that is its old hostname. */
export function recordedName({ node, facts }: NodeObservation, record: AppliedRecord | undefined): string {
  return record?.applied.has(node) === true ? node : (valueOf(facts.identity)?.hostname ?? node);
}

export function settingProvenance(
  seen: NodeObservation,
  record: AppliedRecord | undefined,
): (difference: PlacedDifference) => SettingProvenance {
  const name = recordedName(seen, record);
  const applied = record?.applied.get(name);
  const ofFile = applied ?? record?.departed?.get(seen.node);
  const found = record?.found.get(name);

  return ({ place, isDefault, formerPlaces = [] }) => {
    const mark = place.slice(0, MARK_DIGITS);
    const former = formerPlaces.map((one) => one.slice(0, MARK_DIGITS));
    if ([mark, ...former].some((one) => found?.has(one) === true)) return FOUND;

    // Where the record does not say what was found on the node, every setting may have been.
    if (isDefault === true) return applied === undefined ? FOUND : ADDED_ON_NODE;
    if (ofFile?.has(mark) === true) return REMOVABLE;
    if (former.length > 0 && former.every((one) => ofFile?.has(one) === true)) return REMOVABLE;

    return found === undefined ? FOUND : ADDED_ON_NODE;
  };
}

/** Undefined if the cluster has no record. */
export async function readRecord(
  session: Pick<KubernetesSession, 'objects'>,
  signal: AbortSignal,
): Promise<AppliedRecord | undefined> {
  const found = await getRecord(session.objects, RECORDS.applied, { signal });

  return found && readApplied(found.data);
}

function hasExtraSettings({ facts }: NodeObservation): boolean {
  return valueOf(facts.config)?.differences.some(isUnrequestedChange) === true;
}

/** True for a difference that the cluster file does not ask for. */
export function isUnrequestedChange(difference: ConfigDifference): difference is PlacedDifference {
  return difference.place !== undefined && (difference.change === 'removed' || difference.isDefault === true);
}

/**
 * Adds the setting's origin to the difference. An inline manifest that was removed from the file, or added on the node, loses `isInert`, since
 * Talos would recreate its objects. A manifest from before the first apply keeps the flag, since it may describe the file's objects in different
 * text.
 */
export function withProvenance(
  difference: ConfigDifference,
  { isPruned, ...history }: SettingProvenance,
): ConfigDifference {
  const { isInert: _, ...counted } = difference;
  const counts = history.wasFound !== true && isPruned !== true && isInlineManifestChange(difference);
  return { ...(counts ? counted : difference), ...history };
}

function withMarks(
  seen: NodeObservation,
  history: (difference: PlacedDifference) => SettingProvenance,
): NodeObservation {
  const { config } = seen.facts;
  if (config.kind === 'unread') return seen;

  const replaced = replacedEntries(
    config.value.differences,
    config.value.handover?.from ?? ('address' in seen.reached ? seen.reached.address : undefined),
  );
  const differences = config.value.differences.map((difference) =>
    isUnrequestedChange(difference)
      ? withProvenance(difference, replaced.includes(difference) ? REMOVABLE : history(difference))
      : difference,
  );

  return { ...seen, facts: { ...seen.facts, config: read({ ...config.value, differences }, config.source) } };
}
