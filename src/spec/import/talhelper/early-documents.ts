/**
 * talhelper 3.1.16 was built against the Talos 1.14.0-alpha.2 library. Its 1.14 output is valid, but differs slightly from that of the final
 * release.
 */
import { configValues } from '../../../talos/config-values.ts';
import { documentOf, encodeDocumentsFor, type Document, type PlainObject } from '../../../talos/documents-text.ts';
import { hasKubernetesDocuments, parseContract } from '../../../talos/contract.ts';
import { migrateConfig } from '../../../talos/migrate/migrate.ts';
import { isRecord } from '../../patch-facts.ts';
import type { DraftPatch } from '../draft.ts';
import type { SecretVariable } from '../secret-variables.ts';
import { document } from './devices.ts';
import { patchYaml } from './links.ts';

/** Document kinds added after Talos 1.14.0-alpha.2. */
const KINDS_ADDED_LATER = ['SecurityProfileConfig', 'KubeCoreDNSConfig'];
const ENCRYPTION = 'KubeEtcdEncryptionConfig';
const EARLY_KEY = 'key1';

/** Adjusts Talos 1.14's generated documents to match talhelper's pre-release library. */
export function asPrereleaseDocuments(documents: readonly Document[]): readonly Document[] {
  return documents.flatMap((one) => {
    const { kind = '', name, value } = one;
    if (kind === 'KubeNodeConfig' && value['labels'] === undefined) return [];
    if (KINDS_ADDED_LATER.includes(kind) || (kind === 'VolumeConfig' && name === 'EPHEMERAL')) return [];
    return kind === ENCRYPTION ? [documentOf(withEarlyKey(value))] : [one];
  });
}

function withEarlyKey(value: PlainObject): PlainObject {
  return JSON.parse(JSON.stringify(value).replace('"name":"key2"', `"name":"${EARLY_KEY}"`));
}

/** Migrates a config to the Talos 1.14 document format, for comparison. */
export function migrateToDocuments(documents: readonly Document[], talos: string): readonly Document[] {
  if (!hasKubernetesDocuments(parseContract(talos))) return documents;
  const { text } = migrateConfig(encodeDocumentsFor(documents, talos), { from: 'v1.11.0', to: talos });
  return (configValues(text) ?? []).filter(isPlainObject).map(documentOf);
}

/** `configValues` returns only plain data, so a record check is enough. */
function isPlainObject(value: unknown): value is PlainObject {
  return isRecord(value);
}

/** Keeps talhelper's encryption key name. Kubernetes looks keys up by name, so a control plane with another name could not read any Secret. */
export function encryptionPatches(): readonly DraftPatch[] {
  const keys = [{ name: EARLY_KEY, secret: `\${${ENCRYPTION_VARIABLE}}` }];
  const config = { resources: [{ providers: [{ secretbox: { keys } }], resources: ['secrets'] }] };
  const comment = `talhelper 3.1.16 calls the key that encrypts Secrets ${EARLY_KEY}, Talos 1.14 calls it key2; a cluster must keep its current key name`;

  return [
    { text: patchYaml(document(ENCRYPTION, { $patch: 'delete' })), comment, hasOwnVariables: true },
    { text: patchYaml(document(ENCRYPTION, { config })), hasOwnVariables: true },
  ];
}

/** `file` is the encrypted bundle. A plaintext bundle cannot be referenced, so the value then comes from the environment. */
export function encryptionVariable(value: string, file: string | undefined): SecretVariable {
  return {
    name: ENCRYPTION_VARIABLE,
    value,
    ...(file !== undefined && { file, key: 'secrets.secretboxencryptionsecret' }),
  };
}

const ENCRYPTION_VARIABLE = 'SECRETBOX_KEY';
