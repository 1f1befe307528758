/** Opens files with Kubernetes Secrets. The redactor learns their values before the caller gets them. */
import { resolve } from 'node:path';
import { fieldsOf } from '../../base/record.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import type { SecretResolverOptions } from '../../secrets/reference.ts';
import { decryptSops, isSopsText } from '../../secrets/sops/file.ts';
import type { ManifestSource } from '../../spec/secret-sources.ts';
import type { Host } from '../environment/host.ts';
import { PUBLIC_KEYS } from '../../secrets/readable.ts';

export async function readManifestFile(
  { cwd, redactor }: Pick<Host, 'cwd' | 'redactor'>,
  { kind, file }: ManifestSource,
  { identities }: Pick<SecretResolverOptions, 'identities'>,
): Promise<string> {
  const text = readTextFile(resolve(cwd, file), file);
  const isEncrypted = isSopsText(text);
  const opened = isEncrypted ? await decryptSops(text, file, await identities()) : text;

  if (isEncrypted || kind === 'secrets')
    redactor.add(
      readManifests(opened, file)
        .flatMap(secretDataOf)
        .map((value) => Buffer.from(value, 'base64').toString()),
    );

  return opened;
}

/** The values of a Secret that are not public, as they stand under `data`. Empty for any other kind. */
function secretDataOf(object: Manifest): readonly string[] {
  if (object.kind !== 'Secret') return [];

  // The file may be invalid, and its other values must still be hidden.
  return Object.entries(fieldsOf(object['data'])).flatMap(([key, value]) =>
    typeof value === 'string' && !PUBLIC_KEYS.has(key) ? value : [],
  );
}
