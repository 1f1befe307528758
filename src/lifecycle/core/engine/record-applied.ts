/**
 * Records in the cluster which applied settings came from the file and which were already on the nodes. Later runs use this to distinguish a
 * setting deleted from the file from one added on a node.
 */
import type { Notes } from '../../../store/notes.ts';
import { canonicalConfig } from '../../../observe/machine-config/canonical.ts';
import {
  MARK_DIGITS,
  markOf,
  writeApplied,
  type AppliedSettings,
} from '../../../observe/machine-config/applied-settings.ts';
import type { Digest } from '../../../observe/machine-config/digest.ts';
import { canonicalJson } from '../../../observe/machine-config/digest.ts';
import { settingIdsIn, type ConfigDifference } from '../../../observe/machine-config/diff.ts';
import type { WantedConfig } from '../../../observe/machine-config/wanted-config.ts';
import { valueOf, type ConfigObservation, type Observation } from '../../../observe/facts/observation.ts';
import type { LiveObserver } from '../../../observe/observer/cluster-observer.ts';
import {
  settingProvenance,
  isUnrequestedChange,
  readRecord,
  recordedName,
} from '../../../observe/observer/former-settings.ts';
import { noteSentSettings, readSentSettings, sentSettingKey } from '../../../observe/observer/sent-settings.ts';
import { putRecord, RECORDS } from '../../../kubernetes/records.ts';
import { recordVariables, type VariableDeps } from '../../../observe/observer/retired-variables.ts';

/** At the `begun` stage, settings that were deleted from the file stay in the record, since a staged config may still apply them. */
export type ApplyStage = 'begun' | 'done';

export interface RecordDeps extends VariableDeps {
  readonly stage: ApplyStage;
  readonly observer: Pick<LiveObserver, 'kubernetes'>;
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly notes?: Notes;
}

/** Records which settings came from the file. Ignores errors: without the record, deleted settings are just reported instead of removed. */
export async function recordApplied(deps: RecordDeps, observation: Observation, signal: AbortSignal): Promise<void> {
  if (deps.notes !== undefined)
    await noteSentSettings(deps.notes, desiredSettingMarks(deps, observation), deps.stage === 'done');
  const session = deps.observer.kubernetes.session();
  if (session === undefined) return;
  try {
    await recordVariables(deps, session.objects, signal);
    const [before, sent] = [await readRecord(session, signal), await readSentSettings(deps.notes)];
    // Nodes that are not in the file any more are left out.
    const stillThere = (settings: AppliedSettings = new Map()): Map<string, ReadonlySet<string>> =>
      new Map([...settings].filter(([node]) => deps.rendered.has(node)));
    const [applied, found] = [stillThere(before?.applied), stillThere(before?.found)];
    for (const seen of observation.nodes) {
      const { node, facts } = seen;
      const config = valueOf(facts.config);
      const wanted = deps.rendered.get(node);
      if (config === undefined || wanted === undefined) continue;
      const marks = marksOf(config, wanted, deps.digest);
      if (marks === undefined) continue;
      const former = before?.applied.get(recordedName(seen, before)) ?? new Set<string>();
      const left = config.differences.filter(isUnrequestedChange);
      // Keep former file settings that the node still runs or has staged. Running with `--prune` does not mark other settings as coming from
      // the file.
      const gone = left.filter(({ change }) => change === 'removed');
      const stored = (config.unwantedStored ?? []).filter(hasPlace);
      // With `--prune` the observation sets no `wasFound`, so read that from the record.
      const history = settingProvenance(seen, before);
      const isKnown = before?.applied.has(recordedName(seen, before)) === true;
      const isSent = (one: { readonly place: string }): boolean => sent.has(sentSettingKey(node, markOfPlace(one)));
      const removing = [...gone, ...stored].filter(
        (one) => former.has(markOfPlace(one)) || history(one).mayGo === true || (!isKnown && isSent(one)),
      );
      const kept = [...(deps.stage === 'begun' ? former : []), ...removing.map(markOfPlace)];
      const others = left
        .filter((one) => !removing.includes(one) && (one.wasFound ?? history(one).wasFound))
        .map(markOfPlace);
      // Record both names until a rename takes effect, since the user may revert it in the file.
      const running = valueOf(facts.identity)?.hostname ?? node;
      const isRenamed = !deps.rendered.has(running) && before?.applied.has(running) === true;
      for (const name of isRenamed ? [node, running] : [node]) {
        applied.set(name, new Set([...marks, ...kept]));
        found.set(name, new Set(others));
      }
    }
    const data = writeApplied({ applied, found });
    if (before !== undefined && canonicalJson(writeApplied(before)) === canonicalJson(data)) return;
    await putRecord(session.objects, RECORDS.applied, { data }, { signal });
  } catch {
    signal.throwIfAborted();
  }
}

/** The marks (short digests of config paths) of the file's settings on all nodes. For an unconfigured node, uses its future config. */
function desiredSettingMarks({ rendered, digest }: RecordDeps, { nodes }: Observation): readonly string[] {
  return nodes.flatMap(({ node, facts }) => {
    const [config, wanted] = [valueOf(facts.config), rendered.get(node)];
    if (wanted === undefined) return [];
    const marks =
      config === undefined
        ? settingIdsIn(wanted.config).map((place) => markOf(digest, place))
        : marksOf(config, wanted, digest);
    return (marks ?? []).map((mark) => sentSettingKey(node, mark));
  });
}

/** The marks (short digests of config paths) of the file's current settings, in the config format that the node uses. */
function marksOf(config: ConfigObservation, wanted: WantedConfig, digest: Digest): readonly string[] | undefined {
  const isCompared = (form: string): boolean => digest(canonicalConfig(form)) === config.wantedDigest;
  const form =
    [wanted.config, ...(wanted.released === undefined ? [] : [wanted.released])].find(isCompared) ??
    wanted.older?.().find(isCompared);
  if (form === undefined) return undefined;
  return settingIdsIn(form).map((place) => markOf(digest, place));
}

function hasPlace(difference: ConfigDifference): difference is ConfigDifference & { readonly place: string } {
  return difference.place !== undefined;
}

function markOfPlace({ place }: { readonly place: string }): string {
  return place.slice(0, MARK_DIGITS);
}
