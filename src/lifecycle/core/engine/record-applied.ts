/**
 * Records in the cluster which applied settings came from the file and which were already on the nodes. Later runs use this to distinguish a
 * setting deleted from the file from one added on a node.
 */
import { comparedForm } from '../../../observe/machine-config/compared-form.ts';
import {
  confirmedMarks,
  enclosingIds,
  MARK_DIGITS,
  markOf,
  writeApplied,
  type AppliedRecord,
  type AppliedSettings,
} from '../../../observe/machine-config/applied-settings.ts';
import { canonicalJson } from '../../../observe/machine-config/digest.ts';
import { settingIdsIn, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import {
  valueOf,
  type ConfigObservation,
  type NodeObservation,
  type Observation,
} from '../../../observe/facts/observation.ts';
import type { LiveObserver } from '../../../observe/observer/cluster-observer.ts';
import {
  settingProvenance,
  isUnrequestedChange,
  readRecord,
  recordedName,
} from '../../../observe/observer/former-settings.ts';
import { noteSentSettings, readSentSettings, sentSettingKey } from '../../../observe/observer/sent-settings.ts';
import { putRecord, RECORDS } from '../../../kubernetes/records.ts';
import { recordVariables, type VariableDeps } from '../../../observe/observer/variable-record.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { WantedImage } from '../../../images/drift.ts';
import type { Step } from '../step/step.ts';
import { appliedValueEntries } from './record-values.ts';
import { AppliedValues } from '../../../observe/machine-config/applied-values.ts';

/** At the `begun` stage, settings that were deleted from the file stay in the record, since a staged config may still apply them. */
export type ApplyStage = 'begun' | 'done';

export interface RecordDeps extends VariableDeps {
  readonly stage: ApplyStage;
  /** The steps that the run is about to take. */
  readonly sending?: readonly Step[];
  readonly observer: Pick<LiveObserver, 'kubernetes'>;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly images: ReadonlyMap<string, WantedImage>;
}

/** Records which settings came from the file. Ignores errors: without the record, deleted settings are just reported instead of removed. */
export async function recordApplied(deps: RecordDeps, observation: Observation, signal: AbortSignal): Promise<void> {
  if (deps.notes !== undefined) {
    const marks = desiredSettingMarks(deps, observation, await readSentSettings(deps.notes));
    await noteSentSettings(deps.notes, marks, deps.stage === 'done');
  }

  const session = deps.observer.kubernetes.session();
  if (session === undefined) return;

  try {
    await recordVariables(deps, session.objects, signal);

    const before = await readRecord(session, signal);
    const sent = await readSentSettings(deps.notes);
    const data = writeApplied(updatedRecord(deps, observation, { before, sent }));
    if (before !== undefined && canonicalJson(writeApplied(before)) === canonicalJson(data)) return;

    await putRecord(session.objects, RECORDS.applied, { data }, { signal });
  } catch {
    // A record that was not read is not overwritten, and the next run brings it up to date.
    signal.throwIfAborted();
  }
}

/** Holds what earlier runs have recorded. */
interface History {
  /** The record in the cluster, if there is one. */
  readonly before: AppliedRecord | undefined;
  /** The keys of the settings that this computer has sent. */
  readonly sent: ReadonlySet<string>;
}

/** Replaces the entry of each node whose config was read. The other nodes of the file keep their entries. */
function updatedRecord(deps: RecordDeps, observation: Observation, history: History): AppliedRecord {
  const { before } = history;
  const ofNodesInFile = (settings: AppliedSettings = new Map()): Map<string, ReadonlySet<string>> =>
    new Map([...settings].filter(([node]) => deps.rendered.has(node)));
  const applied = ofNodesInFile(before?.applied);
  const found = ofNodesInFile(before?.found);

  for (const seen of observation.nodes) {
    const entry = nodeEntry(deps, seen, history);
    if (entry === undefined) continue;

    for (const name of namesToRecord(deps, seen, before)) {
      applied.set(name, entry.applied);
      found.set(name, entry.found);
    }
  }

  return {
    applied,
    found,
    unconfirmed: unconfirmedMarks(deps, observation, before),
    values: recordedValues(deps, observation, applied, before),
    departed: departedNodes(before, applied, observation),
  };
}

interface NodeEntry {
  /** The marks of the settings that came from the file. */
  readonly applied: ReadonlySet<string>;
  /** The marks of the settings that the node had already, and that the file does not mention. */
  readonly found: ReadonlySet<string>;
}

/** Returns undefined if the node's config was not read, or cannot be compared with the file. */
function nodeEntry(deps: RecordDeps, seen: NodeObservation, { before, sent }: History): NodeEntry | undefined {
  const { node } = seen;
  const config = valueOf(seen.facts.config);
  const wanted = deps.rendered.get(node);
  if (config === undefined || wanted === undefined) return undefined;

  const recorded = before?.applied.get(recordedName(seen, before));
  const former = recorded ?? before?.departed?.get(node) ?? new Set<string>();
  const current = fileSettingMarks(deps, { node, config, wanted }, (mark) => former.has(mark));
  if (current === undefined) return undefined;

  const provenance = settingProvenance(seen, before);
  const cameFromFile = (difference: PlacedDifference): boolean =>
    former.has(markOfPlace(difference)) ||
    provenance(difference).mayGo === true ||
    (recorded === undefined && sent.has(sentSettingKey(node, markOfPlace(difference))));

  // A setting that was deleted from the file stays in the record while the node still runs it, or has it staged.
  const unrequested = config.differences.filter(isUnrequestedChange);
  const deletedFromFile = [
    ...unrequested.filter(({ change }) => change === 'removed'),
    ...(config.unwantedStored ?? []).filter(hasPlace),
  ].filter(cameFromFile);
  const kept = [...(deps.stage === 'begun' ? former : []), ...deletedFromFile.map(markOfPlace)];

  // With `--prune` the observation sets no `wasFound`, so that is read from the record.
  const found = unrequested.filter(
    (difference) => !deletedFromFile.includes(difference) && (difference.wasFound ?? provenance(difference).wasFound),
  );

  return {
    applied: new Set([...current.claimed, ...kept.filter((mark) => !current.unsent.has(mark))]),
    found: new Set(found.map(markOfPlace)),
  };
}

/** A renamed node is recorded under both names until the rename takes effect, since the user may revert it in the file. */
function namesToRecord({ rendered }: RecordDeps, { node, facts }: NodeObservation, before?: AppliedRecord): string[] {
  const running = valueOf(facts.identity)?.hostname ?? node;
  const isRenamed = !rendered.has(running) && before?.applied.has(running) === true;

  return isRenamed ? [node, running] : [node];
}

const MAX_DEPARTED = 20;

/** Returns the entries of nodes that have left the file, the latest first. One ends when its node is recorded again, or is seen wiped. */
function departedNodes(
  before: AppliedRecord | undefined,
  applied: AppliedSettings,
  { nodes }: Observation,
): AppliedSettings {
  const wiped = new Set(nodes.flatMap(({ node, reached }) => (reached.kind === 'maintenance' ? node : [])));
  const entries = [...(before?.applied ?? []), ...(before?.departed ?? [])];

  return new Map(entries.filter(([node]) => !applied.has(node) && !wiped.has(node)).slice(0, MAX_DEPARTED));
}

/** Returns the recorded values of each node. A node that was not read keeps its entry. */
function recordedValues(
  { rendered, images, digest }: RecordDeps,
  observation: Observation,
  applied: AppliedSettings,
  record?: AppliedRecord,
): AppliedSettings {
  const values = new Map([...(record?.values ?? [])].filter(([node]) => applied.has(node)));
  for (const seen of observation.nodes) {
    const config = valueOf(seen.facts.config);
    const wanted = rendered.get(seen.node);
    const marks = applied.get(seen.node);
    const form = config && wanted && comparedForm(config, wanted, digest);
    if (form === undefined || marks === undefined) continue;

    const before = AppliedValues.of(record?.values?.get(recordedName(seen, record)), digest);
    values.set(seen.node, appliedValueEntries({ seen, form, image: images.get(seen.node), before, marks, digest }));
  }

  return values;
}

/**
 * Returns the marks of the settings that the nodes have yet to receive. A run may end before it sends a setting, which must
 * not count as a lost one. A node that was not read keeps its entry.
 */
function unconfirmedMarks(deps: RecordDeps, { nodes }: Observation, before?: AppliedRecord): AppliedSettings {
  const marks = new Map(before?.unconfirmed ?? []);
  for (const seen of nodes) {
    const { node, facts } = seen;
    const config = valueOf(facts.config);
    const wanted = deps.rendered.get(node);
    if (config === undefined || wanted === undefined) continue;

    const added = config.differences.filter(({ change, isInert }) => change === 'added' && isInert !== true);
    const places = new Set(added.map(({ place }) => place));
    const form = places.size === 0 ? undefined : comparedForm(config, wanted, deps.digest);
    const confirmed = confirmedMarks(before, recordedName(seen, before));
    const lacking = (form === undefined ? [] : settingIdsIn(form))
      .filter((id) => enclosingIds(id).some((enclosing) => places.has(deps.digest(enclosing))))
      .map((id) => markOf(deps.digest, id));
    marks.set(node, new Set(lacking.filter((mark) => !confirmed.has(mark))));
  }

  return new Map([...marks].filter(([node, own]) => own.size > 0 && deps.rendered.has(node)));
}

type MarkDeps = Pick<RecordDeps, 'rendered' | 'digest' | 'sending' | 'notes'>;

/** Returns the nodes for which this computer's own record has every setting that they got from the file. */
export async function nodesSentFromHere(deps: MarkDeps, { nodes }: Observation): Promise<readonly string[]> {
  const sent = await readSentSettings(deps.notes);

  return nodes.flatMap((seen) => {
    const marks = desiredSettingMarks(deps, { nodes: [seen] }, sent);
    return marks.length > 0 && marks.every((mark) => sent.has(mark)) ? seen.node : [];
  });
}

/** Returns the marks (short digests of config paths) of the file's settings on all nodes. For an unconfigured node, uses its future config. */
function desiredSettingMarks(
  deps: MarkDeps,
  { nodes }: Pick<Observation, 'nodes'>,
  sent: ReadonlySet<string>,
): readonly string[] {
  const { rendered, digest } = deps;
  return nodes.flatMap(({ node, facts }) => {
    const config = valueOf(facts.config);
    const wanted = rendered.get(node);
    if (wanted === undefined) return [];

    const marks =
      config === undefined
        ? settingIdsIn(wanted.config).map((place) => markOf(digest, place))
        : fileSettingMarks(deps, { node, config, wanted }, (mark) => sent.has(sentSettingKey(node, mark)))?.claimed;

    return (marks ?? []).map((mark) => sentSettingKey(node, mark));
  });
}

interface ComparedNode {
  readonly node: string;
  readonly config: ConfigObservation;
  readonly wanted: WantedConfig;
}

/**
 * Returns the marks (short digests of config paths) of the file's current settings, in the config format that the node uses. The file
 * claims a setting only if the node has its value, has it staged or is about to get it, or if the node has an earlier value from the file.
 */
function fileSettingMarks(
  { digest, sending = [] }: MarkDeps,
  { node, config, wanted }: ComparedNode,
  wasClaimed: (mark: string) => boolean,
): { readonly claimed: readonly string[]; readonly unsent: ReadonlySet<string> } | undefined {
  const form = comparedForm(config, wanted, digest);
  if (form === undefined) return undefined;

  const staged = [...(config.wantedStored ?? []), ...(config.unwantedStored ?? [])].map(({ place }) => place);
  const sent = sending.flatMap((step) => (step.node === node ? (traitsOf(step).sends ?? []) : []));
  const underway = new Set([...staged, ...sent]);
  const pending = new Map(
    config.differences
      .filter(
        (difference) =>
          !isUnrequestedChange(difference) && difference.isInert !== true && !underway.has(difference.place),
      )
      .map(({ place, change }) => [place, change]),
  );
  const settings = settingIdsIn(form).map((id) => {
    const mark = markOf(digest, id);
    const changes =
      pending.size === 0 ? [] : enclosingIds(id).flatMap((enclosing) => pending.get(digest(enclosing)) ?? []);
    return { mark, isUnsent: changes.includes('added') || (changes.length > 0 && !wasClaimed(mark)) };
  });

  return {
    claimed: settings.flatMap(({ mark, isUnsent }) => (isUnsent ? [] : mark)),
    unsent: new Set(settings.flatMap(({ mark, isUnsent }) => (isUnsent ? mark : []))),
  };
}

type PlacedDifference = ConfigDifference & { readonly place: string };

function hasPlace(difference: ConfigDifference): difference is PlacedDifference {
  return difference.place !== undefined;
}

function markOfPlace({ place }: { readonly place: string }): string {
  return place.slice(0, MARK_DIGITS);
}
