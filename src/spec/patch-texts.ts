/**
 * The texts that patches take whole from an encrypted file: a file's content, a manifest, an argument. Rules examine such a text where its key
 * is at hand, and a sample otherwise. What is rendered from them here is never sent to a machine.
 */
import { settingAt } from '../talos/settings/setting.ts';
import { visibilityOf } from '../talos/settings/table.ts';
import type { Cluster } from './model.ts';
import { samplesFor, secretsOf, type FeatureSecret, type ResolvedFeature } from './node-features.ts';
import { VARIABLES } from './patch-variables.ts';
import { patchedValues } from './patched.ts';

/** Keyed by the cluster's `variables`, which its derived copies share. The texts are no part of the model, so nothing can print them with it. */
const openedTexts = new WeakMap<object, ReadonlyMap<string, string>>();

/** The variables of SOPS files that are the whole value of a field with free text. */
export function encryptedTextsOf(cluster: Cluster): readonly FeatureSecret[] {
  if (cluster.variables === undefined) return [];

  const wholeValues = new Set(
    cluster.nodes
      .flatMap(patchedValues)
      .filter(({ kind, keys, text }) => text.includes('${') && visibilityOf(settingAt(kind, keys)) === 'text')
      .map(({ text }) => text.trim()),
  );

  return secretsOf(cluster).filter(
    ({ feature, path, reference }) =>
      feature === VARIABLES && reference.kind === 'sops' && wholeValues.has(`\${${path.join('.')}}`),
  );
}

/** Lets the rules see these values, by the name of their variable. Call it before the first config of the cluster is rendered. */
export function rememberTexts({ variables }: Cluster, texts: ReadonlyMap<string, string>): void {
  if (variables !== undefined) openedTexts.set(variables, texts);
}

/** The names of the encrypted texts that the rules cannot see. */
export function unopenedTexts(cluster: Cluster): readonly string[] {
  return encryptedTextsOf(cluster)
    .map(({ path }) => path.join('.'))
    .filter((name) => !textsOf(cluster).has(name));
}

/** A value of a patch, with each opened text in place of its variable. */
export function withOpenedTexts(cluster: Cluster, value: string): string {
  return value.replaceAll(/\$\{(\w+)\}/g, (reference, name: string) => textsOf(cluster).get(name) ?? reference);
}

/** The features for configs that are only examined: with the opened texts, and with samples for all other secrets. */
export function featuresToExamine(cluster: Cluster): readonly ResolvedFeature[] {
  const texts = Object.fromEntries(textsOf(cluster));

  return samplesFor(cluster).map((feature) =>
    feature.name === VARIABLES ? { ...feature, options: { ...feature.options, ...texts } } : feature,
  );
}

function textsOf({ variables }: Cluster): ReadonlyMap<string, string> {
  return (variables && openedTexts.get(variables)) ?? new Map<string, string>();
}
