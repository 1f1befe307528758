/** Finds the user's age key, or creates one. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { makeFolder } from '../../base/written-file.ts';
import { generateIdentity, recipientOf } from '../../secrets/age.ts';
import type { BundleProtection } from '../../secrets/bundle-file.ts';
import { keyFileOf } from '../../secrets/identities.ts';
import { createPrivateFile } from '../../secrets/private-file.ts';
import type { Host } from '../environment/host.ts';
import { identitiesOf } from './secrets.ts';

export async function ownKeyProtection(host: Host): Promise<BundleProtection> {
  return { kind: 'recipients', recipients: [await ownRecipient(host)] };
}

/** Never replaces a key. Throws if a key exists but cannot be read. */
export async function ownRecipient(host: Host): Promise<string> {
  const { env } = host;
  const {
    keys: [key],
    looked,
  } = await identitiesOf(host, undefined)();
  if (key !== undefined) return recipientOf(key);

  const file = keyFileOf({ env, platform: process.platform });
  const path = file && resolve(host.cwd, file);
  const unusable = new IchorError('secret-unavailable', `no usable age key was found in ${looked.join(', ')}`, {
    hint: 'Ichor never replaces a key. Repair the existing key, point SOPS_AGE_KEY_FILE to a new file, or pass a public key with --age.',
  });
  if (!path || existsSync(path) || env['SOPS_AGE_KEY'] || env['SOPS_AGE_KEY_CMD']) throw unusable;

  const { identity, recipient } = await generateIdentity();
  await makeFolder(dirname(path), { mode: 0o700, hint: 'Point SOPS_AGE_KEY_FILE to a writable path.' });
  if (!(await createPrivateFile(path, `# public key: ${recipient}\n${identity}\n`))) throw unusable;

  host.say(`Created an age key: ${path}. Back it up now. If you lose this key, you lose access to the cluster.`);
  return recipient;
}
