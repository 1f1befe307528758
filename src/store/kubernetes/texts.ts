/**
 * Stores compressed strings in Secrets, with optimistic concurrency. ConfigMaps would be readable by every viewer, and a record may hold
 * sensitive data.
 */
import { gunzipSync, gzipSync } from 'node:zlib';
import { IchorError } from '../../base/errors.ts';
import { refuseNewerFormat } from '../../base/format-version.ts';
import { sleep } from '../../base/system.ts';
import { SECRETS } from '../../kubernetes/kinds/config.ts';
import { parseObject } from '../../kubernetes/objects.ts';
import { RECORD_FIELDS, STORE_SECRET_TYPE } from '../../kubernetes/records.ts';
import type { StoreApi } from './api.ts';

export interface SecretTextStore {
  /** Returns undefined if nothing is stored under this name. */
  read(name: string): Promise<string | undefined>;
  /** Stores and resolves with the result of `change`; undefined deletes the text. `change` is called again after a write conflict. */
  change(name: string, change: (before: string | undefined) => string | undefined): Promise<string | undefined>;
}

interface StoredText {
  readonly text: string;
  readonly resourceVersion: string;
}

const FORMAT = RECORD_FIELDS.format;
const KEY = 'text.gz';
/** The retry limit for write conflicts. One competing writer succeeds in each round. */
const ATTEMPTS = 60;

export function createSecretTextStore(api: StoreApi): SecretTextStore {
  return {
    read: async (name) => (await readSecret(api, name))?.text,
    async change(name, change) {
      for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
        const before = await readSecret(api, name);
        const text = change(before?.text);
        if (text === before?.text || (await writeSecret(api, name, before, text))) return text;
        await sleep(api.clock, attempt * 5);
      }
      throw new IchorError(
        'world-moved',
        `${name} in ${api.place} cannot be written: other processes keep changing it`,
      );
    },
  };
}

function secretsPath({ namespace }: StoreApi): string {
  return `/api/v1/namespaces/${namespace}/secrets`;
}

async function readSecret(api: StoreApi, name: string): Promise<StoredText | undefined> {
  const secret = await api.exchange(
    { method: 'GET', path: `${secretsPath(api)}/${name}` },
    { statuses: [200, 404], read: ({ status, body }) => (status === 404 ? undefined : parseObject(body)) },
  );
  if (secret === undefined) return undefined;

  const { metadata, data } = SECRETS.parse(secret);
  const title = `the Secret ${name} in ${api.place}`;
  refuseNewerFormat({ v: Number(metadata.annotations[FORMAT] ?? 1) }, title, 1);

  try {
    const text = gunzipSync(Buffer.from(data[KEY] ?? '', 'base64')).toString();
    return { text, resourceVersion: secret.metadata.resourceVersion };
  } catch (cause) {
    throw new IchorError('invalid-input', `${title} is not an Ichor record`, { hint: 'Delete that Secret.', cause });
  }
}

/** False if the Secret has changed since it was read. */
function writeSecret(api: StoreApi, name: string, before: StoredText | undefined, text?: string): Promise<boolean> {
  const version = before && { resourceVersion: before.resourceVersion };
  const body = JSON.stringify(
    text === undefined
      ? { apiVersion: 'v1', kind: 'DeleteOptions', preconditions: version }
      : {
          apiVersion: 'v1',
          kind: 'Secret',
          type: STORE_SECRET_TYPE,
          metadata: {
            name,
            labels: { 'app.kubernetes.io/managed-by': 'ichor' },
            annotations: { [FORMAT]: '1' },
            ...version,
          },
          data: { [KEY]: gzipSync(text).toString('base64') },
        },
  );
  const read = ({ status }: { readonly status: number }): boolean => status < 300;
  if (before === undefined)
    return api.exchange({ method: 'POST', path: secretsPath(api), body }, { statuses: [201, 409], read });

  return api.exchange(
    { method: text === undefined ? 'DELETE' : 'PUT', path: `${secretsPath(api)}/${name}`, body },
    { statuses: [200, 202, 404, 409], read },
  );
}
