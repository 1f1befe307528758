/** The keys with which the API servers of a machine config can decrypt Secrets in etcd, under the names that Talos gives them. */
import { fieldsOf, listField, textField } from '../base/record.ts';

export interface SecretsKey {
  /** `secretbox`, `aescbc`, `aesgcm`, `kms` */
  readonly provider: string;
  readonly name: string;
  /** In base64; absent for a key that a KMS holds. */
  readonly secret: string | undefined;
}

/** The first key is used for encryption. */
export function secretsKeysIn(values: readonly unknown[]): readonly SecretsKey[] {
  const documents = values.map(fieldsOf);
  const own = documents.find(({ kind }) => kind === 'KubeEtcdEncryptionConfig');
  if (own !== undefined)
    return listField(fieldsOf(own['config']), 'resources')
      .flatMap((resource) => listField(fieldsOf(resource), 'providers'))
      .flatMap((entry) => Object.entries(fieldsOf(entry)))
      .flatMap(([provider, settings]) => {
        const keys = provider === 'kms' ? [settings] : listField(fieldsOf(settings), 'keys');
        return keys
          .map(fieldsOf)
          .map((key) => ({ provider, name: textField(key, 'name') ?? '', secret: textField(key, 'secret') }));
      });

  const cluster = fieldsOf(documents.find((document) => 'cluster' in document)?.['cluster']);
  return [
    { provider: 'secretbox', name: 'key2', secret: textField(cluster, 'secretboxEncryptionSecret') },
    { provider: 'aescbc', name: 'key1', secret: textField(cluster, 'aescbcEncryptionSecret') },
  ].filter(({ secret }) => Boolean(secret));
}
