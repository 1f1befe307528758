/** The settings that a plan changes, in the words of the user's edit: what a feature brings along is one line with the feature's name. */
import { OLDER_FORMAT } from '../../observe/machine-config/edited-lines.ts';
import { groupBy } from '../../base/node-names.ts';
import { memoizeByObject } from '../../base/once.ts';
import { counted } from '../../base/plural.ts';
import { changeText, needText } from '../../lifecycle/config/index.ts';
import { outcomeOf, sends, type Step } from '../../lifecycle/core/index.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { tracedValues } from '../../render/configured.ts';
import type { TracedValue } from '../../render/feature-values.ts';
import { featureImage, featuresOf } from '../../spec/node-features.ts';
import { accessTexts, mayDecideAccess } from './access-settings.ts';
import type { PlanViewInput } from './plan-view-input.ts';
import { asWritten } from '../../observe/machine-config/as-written.ts';
import { type SettingWords, actsOn, plainName, settingDiffs } from './setting-diff.ts';
import { isWithinSetting, settingLabel } from '../../talos/settings/setting.ts';
import { controlPlanes } from '../../spec/model.ts';
import { OF_CONTROL_PLANE } from '../../talos/settings/rows/control-plane.ts';

export interface StepSetting {
  /** The text of the step's outcome, or the name of a document that it sends whole. */
  readonly declared: string;
  readonly difference?: ConfigDifference;
  /** The feature whose line stands for this setting. */
  readonly feature?: string;
  readonly extension?: string;
  /** The setting takes effect with the node's new image, and not by itself. */
  readonly isWithImage?: boolean;
}

const EFFECT_NOTES = {
  none: 'no effect',
  live: 'no restart',
  restart: 'needs a restart',
  reboot: 'needs a reboot',
  installer: 'at the next upgrade',
} as const;

/** When a changed setting takes effect. */
export type SettingEffect = keyof typeof EFFECT_NOTES;

export interface SettingLine extends SettingWords {
  readonly node: string;
  /** The setting. Lines with the same name count as one edit. */
  readonly name: string;
  readonly effect?: SettingEffect;
  /** A long list never cuts this line. */
  readonly isEssential: boolean;
}

/** The lines of all nodes: first the features, then the other settings. */
export function settingLines(input: PlanViewInput): readonly SettingLine[] {
  return [...groupBy(input.plan.steps, ({ node = 'cluster' }) => node)].flatMap(([node, steps]) => {
    const settings = steps.flatMap((step) => listedSettingsOf(input, step));
    const acting = settings.filter((setting) => isActing(input, node, setting));
    const stored = settings.filter((setting) => !acting.includes(setting));

    return [
      ...featureLines(node, acting),
      ...ownLines(input, node, acting),
      ...ownLines(input, node, stored).map((line) => ({ ...line, effect: 'none' as const })),
    ];
  });
}

/** Leaves out what a worker only stores, unless no control plane gets such a setting: the plan would then hide the edit. */
export function listedSettingsOf(input: PlanViewInput, step: Step): readonly StepSetting[] {
  const settings = settingsOf(input, step);
  const acting = settings.filter((setting) => isActing(input, step.node ?? '', setting));

  return acting.length < settings.length && changesControlPlane(input) ? acting : settings;
}

function isActing({ cluster }: PlanViewInput, node: string, { difference }: StepSetting): boolean {
  return (
    difference === undefined ||
    actsOn(
      cluster.nodes.find(({ name }) => name === node),
      difference,
    )
  );
}

const changesControlPlane = memoizeByObject(({ cluster, observation }: PlanViewInput): boolean =>
  controlPlanes(cluster).some(({ name }) => {
    const seen = nodeIn(observation, name);
    return ((seen && valueOf(seen.facts.config))?.differences ?? []).some(
      (one) => one.wasFound !== true && OF_CONTROL_PLANE.has(one),
    );
  }),
);

function featureLines(node: string, settings: readonly StepSetting[]): readonly SettingLine[] {
  return [...groupBy(settings, ({ feature }) => feature)].flatMap(([feature, own]) => {
    if (feature === undefined) return [];

    const extensions = own.flatMap(({ extension }) => extension ?? []);
    const count = new Set(own.flatMap(({ difference }) => (difference ? settingLabel(difference) : []))).size;
    const parts = [
      ...(count === 0 ? [] : [counted(count, 'setting')]),
      ...(extensions.length === 0 ? [] : [`extension${extensions.length > 1 ? 's' : ''} ${extensions.join(', ')}`]),
    ];

    return { node, name: feature, text: `set up ${feature}: ${parts.join('; ')}`, isAction: true, isEssential: true };
  });
}

function ownLines({ cluster }: PlanViewInput, node: string, settings: readonly StepSetting[]): readonly SettingLine[] {
  const own = settings.filter(({ feature }) => feature === undefined);
  const worded = own.flatMap(({ declared, difference }): readonly SettingLine[] => {
    if (difference === undefined) return [{ node, name: declared, text: declared, isEssential: false }];

    // The node's own line names the restart or the trial that rules and issuers need.
    const line = { node, name: plainName(difference), isEssential: mayDecideAccess(difference) };
    return (accessTexts(difference) ?? []).map((text) => ({ ...line, text }));
  });

  const written = new Map(
    own.flatMap((setting) => {
      const { difference } = setting;
      if (difference === undefined || accessTexts(difference) !== undefined) return [];
      return asWritten(cluster, node, difference).map((one) => [one, setting] as const);
    }),
  );
  const diffs = settingDiffs([...written.keys()]).map(({ differences, ...words }): SettingLine => {
    const effects = differences.map((one) => (written.get(one)?.isWithImage === true ? undefined : effectOf(one)));
    return { node, ...words, effect: sharedEffect(effects), isEssential: differences.some(mayDecideAccess) };
  });

  return [...worded, ...diffs];
}

/** An edit that takes effect in several ways gets no note: the lines of its nodes say what restarts. */
export function sharedEffect(effects: readonly (SettingEffect | undefined)[]): SettingEffect | undefined {
  return new Set(effects).size === 1 ? effects[0] : undefined;
}

/** Lists the settings that a step changes. The step has only the new value, so the old value and the effect come from the observation. */
export function settingsOf(input: PlanViewInput, step: Step): readonly StepSetting[] {
  const { node = '' } = step;
  const seen = nodeIn(input.observation, node);
  const { differences = [], lacks = [] } = (seen && valueOf(seen.facts.config)) ?? {};
  const { settings = [], documents = {} } = outcomeOf(step);
  const sent = differences.filter((one) => sends(step, one));
  const listed = settings.map((declared): StepSetting => {
    const own = sent.find((one) => declared === changeText(one) || declared.startsWith(`${changeText(one)} (`));
    if (own !== undefined) return { declared, difference: own, feature: silentFeatureOf(input, node, own) };

    const isNeed = (one: ConfigDifference): boolean => declared === needText(settingLabel(one));
    const lack = lacks.find(isNeed);
    if (lack === undefined) return { declared, ...extensionOf(input, node, declared) };

    const difference = differences.find(isNeed);
    const feature = difference && mayDecideAccess(difference) ? undefined : featureOf(input, node, lack);
    return { declared, difference: feature === undefined ? difference : lack, feature, isWithImage: true };
  });
  const whole = Object.values(documents).flatMap((declared) => {
    const own = differences.filter(({ document }) => document === declared);
    const traced = own.map((one) => ({ declared, difference: one, feature: silentFeatureOf(input, node, one) }));
    return traced.every(({ feature }) => feature !== undefined) ? traced : [];
  });

  return [...listed, ...whole];
}

function extensionOf({ cluster }: PlanViewInput, node: string, text: string): Omit<StepSetting, 'declared'> {
  const spec = cluster.nodes.find(({ name }) => name === node);
  const found = spec && featureImage(cluster, spec).extensions.find(({ value }) => text === `add extension ${value}`);
  return { feature: found?.feature, extension: found?.value };
}

/** The feature of a setting that has nothing to review: the user gave the feature no value, and the change is harmless to a running node. */
function silentFeatureOf(input: PlanViewInput, node: string, difference: ConfigDifference): string | undefined {
  const { cluster } = input;
  const spec = cluster.nodes.find(({ name }) => name === node);
  if (spec === undefined || mayDecideAccess(difference)) return undefined;
  if (!['live', 'restart', 'volumes'].includes(difference.effect?.kind ?? '')) return undefined;

  const plain = featuresOf(cluster, spec).filter(({ use }) =>
    Object.keys(use.options).every((key) => key === 'install'),
  );
  const feature = plain.length === 0 ? undefined : featureOf(input, node, difference);

  return plain.some((one) => one.feature.name === feature) ? feature : undefined;
}

/** The feature that sets all of a difference's new values, if they replace nothing but Talos' defaults. */
function featureOf({ cluster }: PlanViewInput, node: string, difference: ConfigDifference): string | undefined {
  const { change, from } = difference;
  if (change === 'removed') return undefined;

  for (const values of tracesOf(cluster)(node)) {
    const own = values.filter((one) => one.document === difference.document && isWithinSetting(one, difference));
    const [first] = own;
    if (first === undefined) continue;
    const isNew = ({ feature, generated }: TracedValue): boolean =>
      feature === first.feature && (change === 'added' || generated === from);
    return own.every(isNew) ? first.feature : undefined;
  }

  return undefined;
}

/** A node's traced values in each format that it may run. Tracing renders the config many times, so it is done on demand and once. */
const tracesOf = memoizeByObject((cluster: PlanViewInput['cluster']) => {
  const known = new Map<string, readonly TracedValue[]>();
  return function* (node: string): Generator<readonly TracedValue[]> {
    const spec = cluster.nodes.find(({ name }) => name === node);
    if (spec === undefined || !cluster.features.some(({ nodes }) => nodes.includes(node))) return;

    for (const talos of [spec.talos, OLDER_FORMAT]) {
      const values = known.get(`${node} ${talos}`) ?? tracedValues(cluster, { ...spec, talos });
      known.set(`${node} ${talos}`, values);
      yield values;
    }
  };
});

export function effectOf({ effect }: ConfigDifference): SettingEffect | undefined {
  return (['live', 'restart', 'reboot', 'installer'] as const).find((kind) => kind === effect?.kind);
}

/** The effect in a few words, for a table's column. */
export function effectNote(effect: SettingEffect | undefined): string | undefined {
  return effect && EFFECT_NOTES[effect];
}
