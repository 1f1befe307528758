/** Compares a node's running machine config with the rendered one. The observation contains no config text. */
import { once } from '../../base/once.ts';
import { compareVersions } from '../../catalog/version.ts';
import type { CallOptions, ResourceCalls } from '../../talos-api/port.ts';
import { configValues } from '../../talos/config-values.ts';
import {
  isInTryMode,
  readActiveAndStoredConfigs,
  readStoredMachineConfig,
  type ActiveAndStoredConfigs as HeldMachineConfigs,
} from '../../talos-api/resources/machine-config.ts';
import { growingDocuments, isAddedGrow } from '../machine-config/added-grow.ts';
import { rebuildScopeIn, restoredFileIn, withoutRunMarks } from '../machine-config/run-marks.ts';
import { canonicalConfig } from '../machine-config/canonical.ts';
import {
  diffConfigs,
  settingIdsIn,
  type ConfigDifference,
  settingDifferences,
  type SettingDifference,
  BOTH_OF_NODE,
} from '../machine-config/diff.ts';
import {
  changesBoot,
  isInlineManifestChange,
  isIgnoredByTalos,
  withInertMarked,
} from '../machine-config/inert-differences.ts';
import { formerPlacesIn } from '../machine-config/former-places.ts';
import { handoverIn } from '../machine-config/handover.ts';
import { leftoversIn } from '../machine-config/extension-leftovers.ts';
import { closestVariant, fullVariant } from '../machine-config/closest-variant.ts';
import type { Digest } from '../machine-config/digest.ts';
import { withEtcdEffects } from '../machine-config/etcd-subnets.ts';
import { lacksPin, withKeptAddress, withPinEffects } from '../machine-config/kept-address.ts';
import { inWantedFormat } from '../machine-config/mixed-format.ts';
import { withImageNeeds } from '../machine-config/image-needs.ts';
import { remnantsOf } from '../machine-config/remnants.ts';
import { withoutSameNetwork, type MachineLink } from '../machine-config/same-network.ts';
import { markUnknown, unknownSettings } from '../machine-config/unknown-settings.ts';
import type { ConfigObservation } from './observation.ts';
import type { IsDefault } from '../machine-config/talos-defaults.ts';
import { isStagedByOthers } from '../machine-config/staged-mark.ts';
import { readTransitions, withMemoryEffects } from '../machine-config/transitions.ts';
import { unwantedStored } from '../machine-config/unwanted-stored.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import { effectOf } from '../../talos/settings/table.ts';
import type { Origin } from '../../talos/settings/shown.ts';
import type { ChangeEffect } from '../../talos/settings/effect.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';
import { INLINE_MANIFESTS } from '../../talos/settings/rows/manifests.ts';
import { INSTALL, TALOS_PARTITIONS } from '../../talos/settings/rows/storage.ts';
import { FIREWALL } from '../../talos/settings/rows/network.ts';
import { withoutSameMeaning } from '../machine-config/same-meaning.ts';

export interface ConfigReading {
  /** Returns the node's addresses with prefix lengths. It is called only if the subnets of etcd or the kubelet differ. */
  readonly addresses?: () => Promise<readonly string[]>;
  readonly wanted: WantedConfig;
  readonly digest: Digest;
  /** Returns the node's Talos version. It is called only if the configs differ. */
  readonly talos: () => Promise<string>;
  /**
   * Returns the prerequisite for its held-back config that the node lacks. It is called only if the node does not run
   * that config yet.
   */
  readonly whyHeldBack?: () => Promise<string | undefined>;
  /**
   * Returns the machine's links. It is called only if the configs differ. Without them, link selectors are compared
   * literally.
   */
  readonly links?: () => Promise<readonly MachineLink[]>;
  /** A container ignores the settings for the install and for Talos' own partitions. */
  readonly isContainer?: boolean;
  /** Gets the texts that are compared. They hold secrets. */
  readonly onConfigs?: (configs: HeldConfigs) => void;
  /** `file` if the running config was rendered from an earlier version of the cluster file. */
  readonly origin?: Origin;
}

export interface HeldConfigs {
  /** The config that the node runs, and any other that it has stored for its next boot. */
  readonly held: readonly string[];
  /** The cluster file's config in the node's form. It is absent if there is no file. */
  readonly wanted?: string;
  /** Recognises the settings of the running config that are Talos' defaults. */
  readonly isDefault?: IsDefault;
}

/** Returns undefined when the node has no active config. Needs os:admin. */
export async function readConfig(
  session: Pick<ResourceCalls, 'getResource' | 'listResources'>,
  reading: ConfigReading,
  options: CallOptions,
): Promise<ConfigObservation | undefined> {
  const nodeConfigs = await readActiveAndStoredConfigs(session, options);
  if (nodeConfigs === undefined) return undefined;

  if (reading.wanted.followsNode === true) {
    const config = nodeConfigs.active.text;
    const defaults = once(() => reading.wanted.defaults?.(config) ?? (() => false));
    reading.onConfigs?.({ held: heldTexts(config, nodeConfigs), isDefault: (id) => defaults()(id) });

    return compareNodeConfigs(session, nodeConfigs, { ...reading, wanted: { config }, onConfigs: undefined }, options);
  }

  const handover = handoverIn(nodeConfigs);
  if (handover !== undefined && nodeConfigs.persistent !== undefined)
    return {
      ...(await compareNodeConfigs(session, { active: nodeConfigs.persistent }, reading, options)),
      handover: { ...handover, isKept: !isInTryMode(nodeConfigs) },
    };

  const rebuiltFor = rebuildScopeIn(nodeConfigs.active.text);
  const restoredFrom = restoredFileIn(nodeConfigs.active.text);
  if ((rebuiltFor ?? restoredFrom) === undefined) return compareNodeConfigs(session, nodeConfigs, reading, options);

  // A mark is not a setting, so leave it out of the comparison.
  const active = { ...nodeConfigs.active, text: withoutRunMarks(nodeConfigs.active.text) };
  const persistent = nodeConfigs.persistent && {
    ...nodeConfigs.persistent,
    text: withoutRunMarks(nodeConfigs.persistent.text),
  };

  return {
    ...(await compareNodeConfigs(session, { active, persistent }, reading, options)),
    ...(rebuiltFor !== undefined && { rebuiltFor }),
    ...(restoredFrom !== undefined && { restoredFrom }),
  };
}

async function compareNodeConfigs(
  session: Pick<ResourceCalls, 'getResource' | 'listResources'>,
  nodeConfigs: HeldMachineConfigs,
  reading: ConfigReading,
  options: CallOptions,
): Promise<ConfigObservation> {
  const { digest } = reading;
  const active = nodeConfigs.active.text;
  const { running, nearer } = comparableForms(reading.wanted, active);
  const { wanted, heldParts } = await chooseVariant(reading, nearer, active);

  // Equal texts are the usual case, and are not parsed: parsing dominates the cost of observing a hundred nodes.
  if (running === wanted.config) {
    reading.onConfigs?.({ held: heldTexts(running, nodeConfigs), wanted: running });
    const staged = await compareStagedConfig(nodeConfigs, running, reading);

    return { ...configDigests(wanted, { running, config: running, digest }), differences: [], ...heldParts, ...staged };
  }

  const comparison = nearestComparison(running, wanted, await reading.links?.(), reading.origin);
  const { config, growing, isUnpinned } = comparison;
  reading.onConfigs?.({ held: heldTexts(running, nodeConfigs), wanted: config });

  const { differences, transitions } = await withEffects(session, { running, wanted, comparison }, reading, options);
  const isRewritten = running !== active;
  const stored = async (): Promise<string> =>
    inWantedFormat(reading.wanted, (await readStoredMachineConfig(session, options))?.text ?? running);

  return {
    ...configDigests(wanted, { running, config, digest }),
    transitions: transitions.length > 0 ? transitions : undefined,
    growing: growing.length > 0 ? growing : undefined,
    differences: isRewritten ? annotateRewritten(differences, active, digest) : differences,
    ...heldParts,
    isRewritten: isRewritten || undefined,
    isUnpinned: isUnpinned || undefined,
    ...remnantsOf(running, config, differences),
    firewall: differences.some(FIREWALL.has) ? effectiveConfig(configValues(running) ?? []).firewall : undefined,
    ...(await compareStagedConfig(nodeConfigs, running, reading)),
    ...(wanted.imageNeeds && (await compareImageNeeds({ running, stored, wanted, talos: await reading.talos() }))),
  };
}

interface ChosenVariant {
  readonly wanted: WantedConfig;
  readonly heldParts: Pick<ConfigObservation, 'hasHeldParts' | 'heldBackBy'>;
}

/** Chooses the full config once the node has the prerequisites of its held-back parts, and until then the variant that is nearer to its own. */
async function chooseVariant(
  { wanted: whole, whyHeldBack }: ConfigReading,
  nearer: WantedConfig,
  active: string,
): Promise<ChosenVariant> {
  const full = nearer.config === whole.released ? undefined : fullVariant(whole);
  const heldBackBy = full && (await whyHeldBack?.());
  const isDue = full !== undefined && whyHeldBack !== undefined && heldBackBy === undefined;

  const { gates = [] } = whole;
  const hasHeldParts = gates.length > 0 && gates.every(({ part }) => active.includes(part));

  return {
    wanted: isDue ? full : nearer,
    heldParts: hasHeldParts ? { hasHeldParts } : { heldBackBy },
  };
}

interface ComparedConfigs {
  readonly running: string;
  readonly wanted: WantedConfig;
  readonly comparison: Comparison;
}

/** Says of each difference how it takes effect on this node. Without differences, nothing is read from the node. */
async function withEffects(
  session: Pick<ResourceCalls, 'getResource' | 'listResources'>,
  { running, wanted, comparison }: ComparedConfigs,
  reading: ConfigReading,
  options: CallOptions,
): Promise<Required<Pick<ConfigObservation, 'differences' | 'transitions'>>> {
  const relevant =
    reading.isContainer === true
      ? comparison.differences.filter((difference) => !isDiskSetting(difference))
      : comparison.differences;
  if (relevant.length === 0) return { differences: [], transitions: [] };

  const context = {
    talos: await reading.talos(),
    digest: reading.digest,
    isDefault: wanted.defaults?.(comparison.config),
    configs: [running, comparison.config],
    wantedTalos: reading.wanted.talos,
    running,
    wanted: comparison.config,
    ephemeral: wanted.ephemeral ?? [],
  };
  const { addresses } = reading;
  const pinned = await withPinEffects(annotateDifferences(relevant, context), { running, wanted, addresses });
  const annotated = await withEtcdEffects(pinned, { ...context, addresses });
  const transitions = await readTransitions(session, relevant, context, options);

  return { differences: withMemoryEffects(annotated, transitions), transitions };
}

function heldTexts(running: string, { active, persistent }: HeldMachineConfigs): readonly string[] {
  return persistent === undefined || persistent.text === active.text ? [running] : [running, persistent.text];
}

function isDiskSetting(difference: SettingDifference): boolean {
  return INSTALL.has(difference) || TALOS_PARTITIONS.has(difference);
}

/**
 * An older config, rewritten to the 1.14 format, lacks the default documents of new machines. The cluster file does not ask for them, and some
 * change behaviour, such as EPHEMERAL's mount options.
 */
export function annotateRewritten(
  differences: readonly ConfigDifference[],
  active: string,
  digest: Digest,
): readonly ConfigDifference[] {
  const formerPlacesFinder = once(() => formerPlacesIn(active));
  return differences.map((difference) => {
    if (difference.change === 'removed')
      return { ...difference, formerPlaces: formerPlacesFinder()(difference).map((place) => digest(place)) };
    const isForNew = difference.isDefault === true && difference.change === 'added' && isWholeDocument(difference);
    return isForNew ? { ...difference, wasFound: true } : difference;
  });
}

/** Compares the config stored for the next boot. It is skipped in try mode, which reverts by itself. */
async function compareStagedConfig(
  nodeConfigs: HeldMachineConfigs,
  running: string,
  { wanted, digest, talos, links }: ConfigReading,
): Promise<Pick<ConfigObservation, 'unwantedStored' | 'wantedStored' | 'isStagedByIchor'>> {
  const { active, persistent } = nodeConfigs;
  if (persistent === undefined || persistent.text === active.text || isInTryMode(nodeConfigs)) return {};

  const stored = inWantedFormat(wanted, persistent.text);
  const form = wantedForm(stored, wanted, (await links?.()) ?? []);
  const unwanted = unwantedStored({ running, stored, wanted: form, ephemeral: wanted.ephemeral ?? [] });
  const changes = unwanted.length > 0 ? unwanted : settingDifferences(running, stored, wanted.ephemeral, BOTH_OF_NODE);
  if (changes.length === 0) return {};

  const all = annotateDifferences(changes, {
    talos: await talos(),
    digest,
    isDefault: undefined,
    configs: [running, stored],
    wantedTalos: undefined,
  });
  if (unwanted.length === 0) return { wantedStored: all };

  return { unwantedStored: all, isStagedByIchor: isStagedByOthers(nodeConfigs) ? undefined : true };
}

/** Returns the wanted config in the running config's format. Changes are taken from this form. */
export function wantedForm(running: string, wanted: WantedConfig, links: readonly MachineLink[]): string {
  const nearer = closestVariant(running, wanted);
  return running === nearer.config ? nearer.config : nearestComparison(running, nearer, links).config;
}

interface AnnotationContext {
  readonly talos: string;
  readonly digest: Digest;
  readonly isDefault: IsDefault | undefined;
  /** The two configs that were compared. */
  readonly configs: readonly string[];
  readonly wantedTalos: string | undefined;
}

const lastAnnotated = new WeakMap<
  readonly SettingDifference[],
  AnnotationContext & { readonly named: readonly ConfigDifference[] }
>();

function annotateDifferences(
  differences: readonly SettingDifference[],
  context: AnnotationContext,
): readonly ConfigDifference[] {
  const { talos, digest, isDefault, configs, wantedTalos = talos } = context;
  const last = lastAnnotated.get(differences);
  if (last?.talos === talos && last.digest === digest && last.isDefault === isDefault) return last.named;

  // Talos creates a new manifest's objects itself, so only changed manifests need a sync.
  const manifests = differences.filter(isInlineManifestChange);
  const areNew = manifests.every(
    (difference) =>
      difference.change === 'added' && (INLINE_MANIFESTS.is(difference) || INLINE_MANIFESTS.isEntry(difference)),
  );
  const effectFor = (difference: Omit<SettingDifference, 'place'>): ChangeEffect => {
    if (changesBoot(difference)) return { kind: 'reset' };
    return areNew && isInlineManifestChange(difference) ? { kind: 'live' } : effectOf(difference, talos);
  };
  const isBehind = compareVersions(talos, wantedTalos) < 0;
  const unknown = configs.flatMap((config) => unknownSettings(config, isBehind ? wantedTalos : talos));
  const all = differences
    .map(({ place, ...difference }) => ({
      ...difference,
      ...(isIgnoredByTalos(difference, talos) ? { isInert: true as const } : {}),
      ...(difference.change !== 'removed' && isDefault?.(place) === true ? { isDefault: true as const } : {}),
      effect: effectFor(difference),
      place: digest(place),
    }))
    .map((difference) => markUnknown(difference, unknown))
    .map((difference) =>
      difference.isUnknown && isBehind && difference.change !== 'removed'
        ? { ...difference, awaitsUpgrade: true as const }
        : difference,
    );
  lastAnnotated.set(differences, { ...context, named: all });

  return all;
}

/** Holds the two sides of a comparison: the node's config, and the closest variant of the wanted one. */
interface Forms {
  readonly running: string;
  readonly nearer: WantedConfig;
}

/** Caches the last result per wanted config: a run polls each node often, and its config seldom changes. */
const lastForms = new WeakMap<WantedConfig, Forms & { readonly of: string }>();

function comparableForms(whole: WantedConfig, active: string): Forms {
  const last = lastForms.get(whole);
  if (last?.of === active) return last;
  const running = inWantedFormat(whole, active);
  const forms = { running, nearer: closestVariant(running, whole), of: active };
  lastForms.set(whole, forms);
  return forms;
}

interface DigestInputs {
  readonly running: string;
  /** The chosen variant of the wanted config. */
  readonly config: string;
  readonly digest: Digest;
}

type Digests = Pick<ConfigObservation, 'digest' | 'wantedDigest'>;

const lastDigests = new WeakMap<WantedConfig, { readonly of: DigestInputs; readonly digests: Digests }>();

function configDigests(wanted: WantedConfig, of: DigestInputs): Digests {
  const { running, config, digest } = of;
  const last = lastDigests.get(wanted);
  if (last?.of.running === running && last.of.config === config && last.of.digest === digest) return last.digests;

  const wantedDigest = digest(canonicalConfig(config));
  const except = { wanted: config, ephemeral: wanted.ephemeral ?? [] };
  const own = running === config ? wantedDigest : digest(canonicalConfig(running, except));
  const digests = { digest: own, wantedDigest };
  lastDigests.set(wanted, { of, digests });

  return digests;
}

interface Comparison {
  readonly config: string;
  readonly differences: readonly SettingDifference[];
  readonly growing: readonly string[];
  readonly isUnpinned: boolean;
}

const lastComparisons = new WeakMap<WantedConfig, Comparison & { readonly of: string }>();

function nearestComparison(
  running: string,
  wanted: WantedConfig,
  links: readonly MachineLink[] = [],
  origin: Origin = 'node',
): Comparison {
  const of = JSON.stringify([running, links, origin]);
  const last = lastComparisons.get(wanted);
  if (last?.of === of) return last;
  const comparison = compareForms(running, wanted, links, origin);
  lastComparisons.set(wanted, { ...comparison, of });
  return comparison;
}

/** Compares in the node's own config format, which is that of the Talos version it was first installed with. */
function compareForms(
  running: string,
  wanted: WantedConfig,
  links: readonly MachineLink[],
  origin: Origin,
): Comparison {
  const { config, ephemeral = [], older } = wanted;
  const compare = (rendered: string): Comparison => {
    const form = withKeptAddress(wanted.correction?.(rendered, running, wanted) ?? rendered, running, wanted);
    const configs = { running, wanted: form };
    const growing = growingDocuments(running, form);
    const all = settingDifferences(running, form, ephemeral, { from: origin, to: 'file' }).filter(
      (difference) => !isAddedGrow(difference, growing),
    );
    const differences = withoutSameMeaning(all, running, form);

    return {
      config: form,
      growing,
      isUnpinned: lacksPin(form, wanted),
      differences: withInertMarked(withoutSameNetwork(differences, { ...configs, links }), configs),
    };
  };
  let nearest = compare(config);
  if (differenceScore(nearest) === 0) return nearest;

  // Pick the format that shares the most setting paths with the node's config. Edits to the cluster file do not skew this count, since neither a
  // removed nor an added path is on both sides.
  const places = new Set(settingIdsIn(running));
  const shared = ({ config: form }: Comparison): number =>
    settingIdsIn(form).filter((place) => places.has(place)).length;

  for (const form of older?.(running) ?? []) {
    const other = compare(form);
    if (differenceScore(other) === 0) return other;
    if ((shared(other) - shared(nearest) || differenceScore(nearest) - differenceScore(other)) > 0) nearest = other;
  }

  return nearest;
}

/** Documents that only one side has weigh most, since they indicate a different config format. */
function differenceScore({ differences }: Comparison): number {
  const counting = differences.filter(({ isInert }) => isInert !== true);
  const documents = counting.filter(isWholeDocument);
  return documents.length * DOCUMENT_WEIGHT + counting.length;
}

const DOCUMENT_WEIGHT = 1_000;

interface ImageNeedsInput {
  readonly running: string;
  /** Returns the config for the next boot. */
  readonly stored: () => Promise<string>;
  readonly wanted: WantedConfig;
  readonly talos: string;
}

async function compareImageNeeds({
  running,
  stored,
  wanted,
  talos,
}: ImageNeedsInput): Promise<Pick<ConfigObservation, 'lacks' | 'isStored' | 'leftovers'>> {
  const needed = withImageNeeds(running, wanted, talos);
  const leftovers = leftoversIn(running, wanted.config);
  const left = leftovers.length === 0 ? {} : { leftovers };
  if (needed === running) return left;
  const next = await stored();
  return { ...left, lacks: diffConfigs(running, needed), isStored: withImageNeeds(next, wanted, talos) === next };
}
