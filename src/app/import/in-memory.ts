/** Imports a running cluster as `ichor import cluster` does, and keeps the file and its secrets in memory. */
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { describeReference } from '../../secrets/reference.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { Host } from '../environment/host.ts';
import { loadFile } from '../project/cluster-file.ts';
import { verifyCluster } from '../project/verify.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { importConfigs } from './from-configs.ts';
import { readCluster } from './read-cluster.ts';

/** What messages call the cluster file and the secrets bundle, which have no path here. */
const SOURCE = 'the cluster';

export interface ImportInMemory {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  /** Resolves the file's variables. */
  readonly host: Host;
  readonly readFile: (path: string) => string | undefined;
  /** Set if nodes were left out, since they do not answer. */
  readonly whyPartial: string | undefined;
}

export async function importInMemory(given: Host, access: ClusterAccess): Promise<ImportInMemory> {
  const { missingNodes, ...input } = await readCluster(access);
  const paths = { bundle: SOURCE, isBundlePlain: true };
  const made = await importConfigs(
    { ...input, paths },
    { random: given.random, verify: (one) => verifyCluster(given, one) },
  );
  const { bundle, variables } = made;

  given.redactor.add(made.secrets);
  if ('missing' in bundle)
    throw new IchorError('failed', `the nodes' configs lack some of the cluster's secrets: ${bundle.missing}`, {
      hint: '`ichor doctor --talosconfig FILE` examines such a cluster too.',
    });

  given.redactor.add(secretValuesOf(bundle));

  const host: Host = {
    ...given,
    keptSecrets: {
      async resolve(reference) {
        const value = variables.find(({ name }) => reference.kind === 'env' && name === reference.name)?.value;
        if (value !== undefined) return value;

        throw new IchorError(
          'secret-unavailable',
          `the cluster does not show the secret ${describeReference(reference)}`,
        );
      },
    },
  };
  const texts = new Map(
    [[SOURCE, made.text], ...(made.files ?? [])].map(([name = '', text]) => [resolve(host.cwd, name), text]),
  );
  const readFile = (path: string): string | undefined => texts.get(path);
  const { cluster, understood = cluster, findings } = await loadFile(host, SOURCE, readFile);
  if (understood === undefined)
    throw new IchorError('failed', `Ichor cannot describe this cluster: ${findings[0]?.message}`, {
      hint: '`ichor import cluster` lists everything that cannot be imported.',
    });

  const whyPartial = missingNodes.length === 0 ? undefined : `${missingNodes.join(', ')} did not answer`;

  return { cluster: understood, bundle, host, readFile, whyPartial };
}
