/** Resolves and validates the secrets that a cluster's features refer to, once per run. */
import { wallClock } from '../../base/system.ts';
import type { FeatureRemark } from '../../catalog/features/feature.ts';
import { findFeature } from '../../catalog/features/features.ts';
import { IchorError } from '../../base/errors.ts';
import { describeReference, findUnresolved, type SecretResolver } from '../../secrets/reference.ts';
import type { Cluster } from '../../spec/model.ts';
import {
  sampleOf,
  samplesFor,
  secretsOf,
  withSecrets,
  type FeatureSecret,
  type ResolvedFeature,
} from '../../spec/node-features.ts';
import { VARIABLES, variablesIn } from '../../spec/patch-variables.ts';
import { findUnfilledValues } from '../../spec/unfilled.ts';
import { passphraseFrom, VOLUMES } from '../../spec/volume-passphrases.ts';
import type { Host } from '../environment/host.ts';
import { resolverOf } from '../credentials/references.ts';

export interface OpenedFeatures {
  readonly features: readonly ResolvedFeature[];
  /** The values of short-lived secrets, or their samples if they were not fetched. */
  readonly ephemeral: readonly string[];
}

/** Fetching a short-lived secret may create a new one, so only commands that send or write configs set `fetchesEphemeral`. */
export interface OpenFeaturesOptions {
  readonly fetchesEphemeral: boolean;
  readonly resolver?: SecretResolver;
}

export async function openFeatures(
  host: Host,
  cluster: Cluster,
  { fetchesEphemeral, resolver = resolverOf(host, cluster) }: OpenFeaturesOptions,
): Promise<OpenedFeatures> {
  const values = new Map<string, string>();
  const ephemeral: string[] = [];

  for (const secret of secretsOf(cluster)) {
    const isEphemeral = secret.reference.isEphemeral === true;
    const isFetched = !isEphemeral || fetchesEphemeral;
    const value = isFetched ? await resolver.resolve(secret.reference) : sampleOf(secret);
    if (isFetched) checkValue(host, cluster, secret, value);
    values.set(keyOf(secret), secret.feature === VOLUMES ? passphraseFrom(value, secret.reference) : value.trim());
    if (isEphemeral) ephemeral.push(value.trim());
  }

  reportFeatureReminders(host, cluster);
  const features = withSecrets(cluster, (secret) => values.get(keyOf(secret)) ?? '');
  return { features, ephemeral };
}

/** Returns the cluster's features with sample values in place of their secrets, for simulated machines. */
export function sampleFeatures(host: Host, cluster: Cluster): OpenedFeatures {
  const secrets = secretsOf(cluster);
  const names = [...new Set(secrets.map(nameOf))];
  if (names.length > 0) host.say(`Sample values are used for the secrets ${names.join(', ')}.`);
  return { features: samplesFor(cluster), ephemeral: [] };
}

/**
 * The samples that stand for variables of SOPS files and for passphrases. A simulated node has the real values if the cluster file was
 * imported from it or had them in the clear, and a sample that differs from those is no edit.
 */
export function uncomparedSamples(cluster: Cluster): readonly string[] {
  const samples = variablesIn(samplesFor(cluster));

  return secretsOf(cluster).flatMap((secret) => {
    if (secret.feature === VOLUMES) return sampleOf(secret);

    const isEncrypted = secret.feature === VARIABLES && secret.reference.kind === 'sops';
    return isEncrypted ? (samples.get(secret.path.join('.')) ?? []) : [];
  });
}

function checkValue(host: Host, cluster: Cluster, secret: FeatureSecret, value: string): void {
  const isOfConfig = secret.feature === VARIABLES || secret.feature === VOLUMES;
  const [unresolved] = isOfConfig ? placeholdersOfVariable(cluster, value) : findUnresolved(value);
  if (unresolved !== undefined)
    throw new IchorError(
      'invalid-input',
      `the secret ${nameOf(secret)} (${describeReference(secret.reference)}) holds the placeholder ${unresolved.text}, which was never filled in`,
      { hint: 'Placeholders are not expanded later, so the node would receive the literal text.' },
    );

  const feature = cluster.features.find(({ name }) => name === secret.feature);
  const lookup = findFeature(secret.feature);
  if (feature === undefined || lookup.kind === 'unknown') return;

  report(
    host,
    cluster,
    secret.feature,
    lookup.definition.checkSecret?.(
      secret.path[0] ?? '',
      value,
      feature.ofNodes?.[secret.node ?? ''] ?? feature.options,
    ),
  );
}

/** A file or a manifest may have placeholders of its own. The check of the rendered config judges those, since it sees what defines them. */
function placeholdersOfVariable({ literal }: Cluster, value: string): readonly { readonly text: string }[] {
  return value.trim().includes('\n') ? [] : findUnfilledValues(value, literal);
}

/** Reports the features' reminders, except notices, which only `check` shows. */
function reportFeatureReminders(host: Host, cluster: Cluster): void {
  for (const { name, options } of cluster.features) {
    const lookup = findFeature(name);
    const remark = lookup.kind === 'exact' ? lookup.definition.remind?.(options, wallClock.date()) : undefined;
    if (remark?.severity !== 'notice') report(host, cluster, name, remark);
  }
}

function report(host: Host, cluster: Cluster, feature: string, remark: FeatureRemark | undefined): void {
  if (remark === undefined) return;

  const { severity, message, hint, option } = remark;
  if (severity !== 'error') {
    host.say(`${severity}: ${message}${hint === undefined ? '' : `\n  hint: ${hint}`}`);
    return;
  }

  const where = cluster.originOf(['features', feature, ...(option === undefined ? [] : [option])])?.where;
  throw new IchorError('invalid-input', message, {
    where,
    hint,
  });
}

function nameOf({ feature, path }: FeatureSecret): string {
  return [feature, ...path].join('.');
}

function keyOf(secret: FeatureSecret): string {
  return JSON.stringify([secret.feature, secret.node, secret.path]);
}
