/** Says what a removal leaves behind: in the plan, and again at the end of its run. The steps carry the sentences, so a resumed run has them too. */
import { groupBy } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import { FEATURES } from '../../catalog/features/features.ts';
import { nodeIn, valueOf, type ConfigObservation } from '../../observe/facts/observation.ts';
import { isInlineManifestChange } from '../../observe/machine-config/inert-differences.ts';
import { featureOfRemovedManifest } from '../../observe/machine-config/removed-manifests.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { configValues } from '../../talos/config-values.ts';
import { effectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Ending, Run } from '../core/runner/operation.ts';
import { configOf, type Draft } from '../core/step/draft.ts';
import { sends } from '../core/step/step-kind.ts';
import type { Step } from '../core/step/step.ts';
import { TALOS_API_ACCESS } from '../../talos/settings/rows/control-plane.ts';
import { capitalised } from '../../base/capitalised.ts';

/** Answers only while Tailscale runs. */
const MAGIC_DNS = '100.100.100.100';

interface Remainder {
  readonly rule: 'feature-stays' | 'manifest-stays' | 'setting-stays';
  readonly message: string;
  readonly hint?: string;
}

/** Notes on each step what stays after it, and returns the same as findings. */
export function planWhatStays(draft: Draft): readonly Finding[] {
  const all = new Map<string, Remainder>();
  const steps = draft.steps.map((step) => {
    const remainders = remaindersOf(draft, step);
    for (const one of remainders) all.set(sentenceOf(one), one);
    return remainders.length === 0 ? step : { ...step, args: { ...step.args, stays: remainders.map(sentenceOf) } };
  });
  draft.steps.splice(0, Infinity, ...steps);

  return [...all.values()].map(({ rule, ...texts }) => ({ ...byRule(rule), ...texts }));
}

export function withWhatStays({ progress }: Run, ending: Ending): Ending {
  const sentences = progress.outcomes.flatMap(({ kind, step }) =>
    kind === 'failed' ? [] : [step.args['stays'] ?? []].flat().map(String),
  );
  if (sentences.length === 0) return ending;
  return { ...ending, hint: [ending.hint ?? [], ...new Set(sentences)].flat().join('\n') };
}

function sentenceOf({ message, hint }: Remainder): string {
  return [`${capitalised(message)}.`, hint ?? []].flat().join(' ');
}

function remaindersOf(draft: Draft, step: Step): readonly Remainder[] {
  const seen = nodeIn(draft.input.observation, step.node ?? '');
  const config = seen && valueOf(seen.facts.config);
  const features = removedFeatures(draft, step, config).flatMap(({ name, stays = [] }) =>
    [...stays, ...(name === 'tailscale' ? deadNameServer(draft, step) : [])].map((text): Remainder => ({
      rule: 'feature-stays',
      message: `after ${name} is removed, ${text}`,
    })),
  );

  return [...features, ...objectsLeftBy(step, config), ...accessLeftBy(step, config)];
}

/** The features that lose their add-on, their service or their manifest with this step. A service that a patch has configured counts too. */
function removedFeatures({ input }: Draft, step: Step, config: ConfigObservation | undefined): typeof FEATURES {
  const manifests = (config?.differences ?? []).filter((one) => sends(step, one)).map(featureOfRemovedManifest);
  const leftovers = step.kind === 'match-image' ? [step.args['leftovers']].flat() : [];
  const addon = step.kind === 'remove-addon' ? step.args['addon'] : undefined;
  if (addon === undefined && leftovers.length + manifests.length === 0) return [];

  return FEATURES.filter(
    ({ name, serviceConfigs = [] }) =>
      serviceConfigs.some((service) => leftovers.includes(`ExtensionServiceConfig/${service}`)) ||
      ((addon === name || manifests.includes(name)) && !input.cluster.features.some((kept) => kept.name === name)),
  );
}

function deadNameServer(draft: Draft, { node }: Step): readonly string[] {
  if (node === undefined) return [];
  const { nameservers } = effectiveConfig(configValues(configOf(draft, node)) ?? []);
  return nameservers.includes(MAGIC_DNS)
    ? [`the name server ${MAGIC_DNS} no longer answers. Remove it from the file`]
    : [];
}

function objectsLeftBy(step: Step, config: ConfigObservation | undefined): readonly Remainder[] {
  const { leftObjects = [], differences = [] } = config ?? {};
  if (leftObjects.length === 0 || !differences.some((one) => isInlineManifestChange(one) && sends(step, one)))
    return [];

  const commands = [...groupBy(leftObjects, ({ namespace }) => namespace)].map(([namespace, objects]) => {
    const words = [...(namespace === undefined ? [] : ['-n', namespace]), 'delete', ...objects.map(({ name }) => name)];
    return `\`ichor kubectl -- ${words.map(shellWord).join(' ')}\``;
  });

  return [
    {
      rule: 'manifest-stays',
      message:
        'the objects of a removed inline manifest stay in the cluster, because neither Talos nor Ichor deletes them',
      hint: `When nothing needs them, run ${commands.join(' and ')}.`,
    },
  ];
}

/** Talos signs these certificates for six hours, and can revoke none. */
function accessLeftBy(step: Step, config: ConfigObservation | undefined): readonly Remainder[] {
  const isWithdrawn = (config?.differences ?? []).some(
    (one) => TALOS_API_ACCESS.has(one) && one.change !== 'added' && one.to !== 'true' && sends(step, one),
  );
  if (!isWithdrawn) return [];

  return [
    {
      rule: 'setting-stays',
      message: 'the talosconfigs that were issued to pods stay in their Secrets, and work for up to six hours',
      hint: 'Delete those Secrets. Only `ichor rotate talos-ca` revokes a copy sooner.',
    },
  ];
}
