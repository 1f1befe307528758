/**
 * Plans without network or secrets. The running configs come redacted from a saved observation, and are compared with the cluster file's
 * configs, redacted in the same way.
 */
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import { annotateRewritten, readConfig } from '../facts/config.ts';
import {
  read,
  unread,
  valueOf,
  type ConfigObservation,
  type NodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { parseConfig } from '../machine-config/canonical.ts';
import { splitSettingId, type ConfigDifference } from '../machine-config/diff.ts';
import type { Digest } from '../machine-config/digest.ts';
import { isInlineManifestChange } from '../machine-config/inert-differences.ts';
import { needsRewriting, rewrittenIfOlder } from '../machine-config/mixed-format.ts';
import {
  redactedConfig,
  redactedDocument,
  withHiddenAsWanted,
  savedConfig,
} from '../machine-config/redacted-config.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import type { NodeSessions } from '../discovery/node-sessions.ts';
import { isUnrequestedChange, ADDED_ON_NODE, withProvenance, REMOVABLE } from './former-settings.ts';
import { nodeWith } from './node-with-config.ts';
import type { Redactor } from '../../secrets/redact.ts';
import { isWithinSetting, settingAt, outermostList } from '../../talos/settings/setting.ts';

/** Holds the redacted configs of the reachable, configured nodes, by their names. */
export type RedactedConfigs = Readonly<Record<string, string>>;

export interface SeenConfigs {
  readonly configs: RedactedConfigs;
  /**
   * Older configs, migrated to the documents of 1.14. The migration needs their secrets, so it cannot be done
   * later.
   */
  readonly rewritten?: RedactedConfigs;
}

export async function readRedactedConfigs(
  reach: Pick<NodeSessions, 'reach'>,
  { rendered, digest, redactor }: Pick<OfflineDeps, 'rendered' | 'digest'> & { readonly redactor: Redactor },
  signal: AbortSignal,
): Promise<SeenConfigs> {
  const nodes = await Promise.all(
    [...rendered].map(async ([name, wanted]) => {
      const connection = await reach.reach(name, 'quick', signal);
      if (connection.kind === 'closed' || connection.reached.kind !== 'secure') return [];

      const running = (await readActiveMachineConfig(connection.session, { signal }))?.text;
      if (running === undefined) return [];

      const context = { wanted: wanted.released ?? wanted.config, digest, holdsSecret: redactor.holdsSecret };
      const newer = rewrittenIfOlder(wanted, running);
      return { name, running: savedConfig(running, context), newer: newer && savedConfig(newer, context) };
    }),
  );
  const found = nodes.flat();

  return {
    configs: Object.fromEntries(found.map(({ name, running }) => [name, running])),
    rewritten: Object.fromEntries(found.flatMap(({ name, newer }) => (newer === undefined ? [] : [[name, newer]]))),
  };
}

export interface OfflineDeps {
  readonly rendered: ReadonlyMap<string, WantedConfig>;
  readonly digest: Digest;
  /** The running configs were rendered with the same made-up secrets as the wanted ones: every value can be compared. */
  readonly areConfigsUnredacted?: boolean;
}

/** Returns the observation with its config differences recomputed against the current wanted configs. */
export async function recompareConfigs(
  observation: Observation,
  configs: SeenConfigs,
  deps: OfflineDeps,
): Promise<Observation> {
  return {
    ...observation,
    nodes: await Promise.all(observation.nodes.map((node) => withRecomparedConfig(node, configs, deps))),
  };
}

async function withRecomparedConfig(
  seen: NodeObservation,
  { configs, rewritten = {} }: SeenConfigs,
  deps: OfflineDeps,
): Promise<NodeObservation> {
  const withConfig = (config: NodeObservation['facts']['config']): NodeObservation => ({
    ...seen,
    facts: { ...seen.facts, config },
  });

  const running = configs[seen.node];
  const wanted = deps.rendered.get(seen.node);
  if (running === undefined || wanted === undefined)
    return withConfig(unread('its running config is not in the observation'));

  const migrated = needsRewriting(wanted, (kind) => parseConfig(running).has(kind)) ? rewritten[seen.node] : undefined;
  const comparison = await compareSavedConfig(seen, migrated ?? running, wanted, deps);
  if (comparison === undefined) return seen;

  const isRewritten = migrated !== undefined;
  const current = isRewritten
    ? annotateRewritten(comparison.differences, running, (place) => place)
    : comparison.differences;
  const differences = withSavedProvenance(current, valueOf(seen.facts.config)?.differences ?? [], deps);

  return withConfig(read({ ...comparison, differences, ...(isRewritten && { isRewritten }) }, 'a file'));
}

function compareSavedConfig(
  seen: NodeObservation,
  saved: string,
  wanted: WantedConfig,
  { digest, areConfigsUnredacted = false }: OfflineDeps,
): Promise<ConfigObservation | undefined> {
  const comparable = areConfigsUnredacted ? wanted : redactedWanted(wanted);
  const node = nodeWith(withHiddenAsWanted(saved, comparable.released ?? comparable.config));
  const talos = async (): Promise<string> => valueOf(seen.facts.talos) ?? 'v1.13.0';

  return readConfig(node, { wanted: comparable, digest, talos, origin: areConfigsUnredacted ? 'file' : 'node' }, {});
}

/** Says where each differing setting came from. The record in the cluster is out of reach, so the `saved` differences must tell. */
function withSavedProvenance(
  current: readonly ConfigDifference[],
  saved: readonly ConfigDifference[],
  { areConfigsUnredacted = false }: OfflineDeps,
): readonly ConfigDifference[] {
  // Redacted inline manifests all look alike, so only their number can be compared. Ignore even that if the saved observation found that the
  // manifests differed only in text.
  const countsManifests =
    !areConfigsUnredacted && !saved.some((old) => old.isInert === true && isInlineManifestChange(old));

  return current.map(({ formerPlaces = [], ...difference }) => {
    const sameSetting = saved.filter(
      (old) => settingKey(old) === settingKey(difference) || formerPlaces.some((place) => isSettingWithin(place, old)),
    );

    if (isUnrequestedChange(difference) && sameSetting.some(({ wasFound }) => wasFound === true))
      return { ...difference, wasFound: true as const };
    if (difference.change !== 'removed')
      return countsManifests ? withProvenance(difference, ADDED_ON_NODE) : difference;

    // Settings that the old file also lacked were added by somebody else.
    const foreign = sameSetting.filter(({ change, mayGo }) => change === 'removed' && mayGo !== true);
    if (foreign.length === 0) return withProvenance(difference, REMOVABLE);

    return foreign.some(({ isInert }) => isInert !== true) ? withProvenance(difference, ADDED_ON_NODE) : difference;
  });
}

/**
 * Returns true if the setting `place` lies within the difference. Paths are compared only up to the first list, since `path` identifies
 * entries by index and `place` by name.
 */
function isSettingWithin(place: string, difference: ConfigDifference): boolean {
  const [document = '', ...steps] = splitSettingId(place);
  const list = steps.findIndex((step) => step.startsWith('['));

  return isWithinSetting(settingAt(document, list < 0 ? steps : steps.slice(0, list)), outermostList(difference));
}

function settingKey({ document, path }: ConfigDifference): string {
  return `${document} ${path}`;
}

/** Returns the differences between redacted configs. `place` is not hashed, since it holds no secret here. */
export async function redactedDifferences(
  running: string,
  wanted: WantedConfig,
  talos: string,
): Promise<readonly ConfigDifference[]> {
  const reading = { wanted: redactedWanted(wanted), digest: (text: string) => text, talos: async () => talos };
  return (
    (await readConfig(nodeWith(withHiddenAsWanted(running, reading.wanted.config)), reading, {}))?.differences ?? []
  );
}

function redactedWanted(wanted: WantedConfig): WantedConfig {
  const { config, talos: version, released, older, imageNeeds, defaults, correction, pin } = wanted;
  return {
    config: redactedConfig(config),
    talos: version,
    released: released === undefined ? undefined : redactedConfig(released),
    older: older && ((running?: string) => older(running).map(redactedConfig)),
    imageNeeds: imageNeeds && ((talos: string) => imageNeeds(talos).map(redactedDocument)),
    defaults,
    correction,
    pin,
    isRedacted: true,
  };
}
