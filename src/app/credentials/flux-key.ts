/** Finds the age keys that a cluster file gives to Flux. */
import { resolve } from 'node:path';
import { recipientOf } from '../../secrets/age.ts';
import { describeReference } from '../../secrets/reference.ts';
import { decodedText, writtenObjects } from '../../secrets/written-values.ts';
import { gitOpsOf } from '../../spec/gitops.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';
import { isPassive, resolverOf } from './references.ts';
import { readManifestFile } from './secret-files.ts';
import { identitiesOf } from './secrets.ts';
import { smallText } from './surroundings.ts';

export interface FluxKey {
  /** The files or references that have the private keys. */
  readonly places: readonly string[];
  /** Empty if the private keys cannot be read here. */
  readonly recipients: readonly string[];
}

/** Undefined for a cluster without Flux. */
export async function readFluxKey(host: Host, cluster: Cluster): Promise<FluxKey | undefined> {
  const { flux } = gitOpsOf(cluster);
  const files = (cluster.bootstrap?.secrets ?? [])
    .map(({ file }) => file)
    .filter((file) => smallText(resolve(host.cwd, file)).includes('.agekey'));
  const references = [
    flux?.ageKey ?? [],
    ...(cluster.bootstrap?.referencedSecrets ?? []).flatMap((secret) =>
      Object.entries(secret.references).flatMap(([key, reference]) => (key.endsWith('.agekey') ? reference : [])),
    ),
  ].flat();
  if (flux === undefined && files.length + references.length === 0) return undefined;

  const sources = { identities: identitiesOf(host, cluster) };
  const reads = [
    ...references.filter(isPassive).map((reference) => resolverOf(host, cluster).resolve(reference)),
    ...files.map(async (file) => keysIn(await readManifestFile(host, { kind: 'secrets', file }, sources))),
  ];
  const texts = await Promise.all(reads.map((read) => read.catch(() => '')));
  const identities = texts.flatMap((text) => text.match(/^AGE-SECRET-KEY-\S+/gm) ?? []);

  return {
    places: [...references.map((one) => ('path' in one ? one.path : describeReference(one))), ...files],
    recipients: (await Promise.all(identities.map((one) => recipientOf(one).catch(() => [])))).flat(),
  };
}

function keysIn(manifests: string): string {
  return writtenObjects(manifests)
    .flatMap(({ values }) => values)
    .filter(({ path }) => path.at(-1)?.endsWith('.agekey'))
    .map(decodedText)
    .join('\n');
}
