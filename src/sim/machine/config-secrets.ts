/** Reads a config's tokens and keys, from v1alpha1 or from the config documents of Talos 1.14 (siderolabs/talos secrets/root.go). */
import { at, listAt, textAt, textsAt, type Tree } from './tree.ts';
import { seededHex } from '../seeded.ts';

/** The secrets that a control plane's static pods start with. All certificates and keys are PEM. */
export interface KubernetesSecrets {
  readonly ca: { readonly crt: string; readonly key?: string } | undefined;
  /** The issuing CA comes first. */
  readonly acceptedCas: readonly string[];
  readonly aggregatorCas: readonly string[];
  /** The private signing key, followed by any additional public keys. */
  readonly serviceAccountKeys: readonly string[];
  /** The issuers and audiences of service account tokens that the API server accepts. It issues tokens with the first issuer. */
  readonly tokens?: { readonly issuers: readonly string[]; readonly audiences: readonly string[] };
  readonly bootstrapToken: string | undefined;
  /** Secret encryption keys, in the form `secretbox:key2:DIGEST`. The first key encrypts new writes. */
  readonly encryptionKeys: readonly string[];
}

export interface SecretFacts {
  readonly trustdToken: string | undefined;
  readonly kubernetes: KubernetesSecrets;
  /** The kubelet restarts when one of these secrets changes (secrets/kubelet.go). */
  readonly kubelet: Pick<KubernetesSecrets, 'acceptedCas' | 'bootstrapToken'>;
}

/** Arguments override the settings of KubeServiceAccountConfig, whose default before Talos 1.14 is the endpoint. */
export function acceptedTokens(documents: readonly Tree[]): NonNullable<KubernetesSecrets['tokens']> {
  const [legacy, server, account] = [undefined, 'KubeAPIServerConfig', 'KubeServiceAccountConfig'].map((kind) =>
    documents.find((document) => at(document, 'kind') === kind),
  );
  const args = at(server ?? at(legacy, 'cluster', 'apiServer'), 'extraArgs');
  const url = textAt(account, 'issuer', 'issuerURL') ?? textAt(legacy, 'cluster', 'controlPlane', 'endpoint');
  const issuers = at(args, 'service-account-issuer') ?? [url, ...textsAt(account, 'accepted', 'issuers')];
  const audiences = at(args, 'api-audiences') ?? at(account, 'accepted', 'audiences') ?? url;

  return { issuers: [issuers].flat().map(String), audiences: [audiences].flat().map(String).join().split(',') };
}

export function secretFacts(legacy: Tree | undefined, kind: (name: string) => Tree | undefined): SecretFacts {
  const cluster = at(legacy, 'cluster');
  const field = (...path: string[]): string | undefined => decoded(textAt(cluster, ...path));
  const [server, aggregator, account] = [
    'KubeAPIServerCAConfig',
    'KubeAggregatorCAConfig',
    'KubeServiceAccountConfig',
  ].map(kind);
  const crt = field('ca', 'crt') ?? textAt(server, 'issuingCA', 'cert');
  const key = field('ca', 'key') ?? textAt(server, 'issuingCA', 'key');
  const further = listAt(cluster, 'acceptedCAs').map((item) => decoded(textAt(item, 'crt')));
  const kubelet = {
    acceptedCas: present([crt, ...further, ...textsAt(server, 'acceptedCAs')]),
    bootstrapToken: textAt(cluster, 'token'),
  };
  const kubernetes = {
    ...kubelet,
    ca: crt === undefined ? undefined : { crt, ...(key !== undefined && { key }) },
    aggregatorCas: present([
      field('aggregatorCA', 'crt') ?? textAt(aggregator, 'issuingCA', 'cert'),
      ...textsAt(aggregator, 'acceptedCAs'),
    ]),
    serviceAccountKeys: present([
      field('serviceAccount', 'key') ?? textAt(account, 'issuer', 'privateKey'),
      ...textsAt(account, 'accepted', 'publicKeys'),
    ]),
    encryptionKeys: encryptionKeys(cluster, kind('KubeEtcdEncryptionConfig')),
  };

  return { trustdToken: textAt(legacy, 'machine', 'token'), kubernetes, kubelet };
}

function encryptionKeys(cluster: unknown, document: Tree | undefined): readonly string[] {
  const fixed = [
    ['secretbox:key2', textAt(cluster, 'secretboxEncryptionSecret')],
    ['aescbc:key1', textAt(cluster, 'aescbcEncryptionSecret')],
  ].flatMap(([name, secret]) => (secret === undefined ? [] : `${name}:${seededHex('key', secret, 4)}`));
  const listed = listAt(listAt(document, 'config', 'resources')[0], 'providers').flatMap((provider) =>
    ['secretbox', 'aescbc'].flatMap((type) =>
      listAt(provider, type, 'keys').map(
        (key) => `${type}:${textAt(key, 'name')}:${seededHex('key', textAt(key, 'secret') ?? '', 4)}`,
      ),
    ),
  );

  return [...fixed, ...listed];
}

function decoded(text: string | undefined): string | undefined {
  return text === undefined ? undefined : Buffer.from(text, 'base64').toString('utf8');
}

function present(texts: readonly (string | undefined)[]): readonly string[] {
  return texts.filter((text) => text !== undefined);
}
