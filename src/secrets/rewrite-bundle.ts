/** Atomically replaces the content of a bundle file, keeping its encryption and recipients. It gets a new data key. */
import { IchorError } from '../base/errors.ts';
import type { Random } from '../base/system.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { encryptAge } from './age.ts';
import { loadRequiredBundle, type LoadBundleOptions } from './bundle-file.ts';
import { renderBundle } from './bundle.ts';
import { withFileEditLock } from './change-alone.ts';
import { readOptionalFile, replacePrivateFile } from './private-file.ts';
import { findCreationRule } from './sops/creation-rules.ts';
import { replaceSopsContent } from './sops/edit.ts';
import type { FileChange } from './encrypted-file.ts';
import { dataKeyOf, isSopsText, openSops, readBack } from './sops/file.ts';
import { hasValsReferences } from './vals.ts';
import { refuseFalselyEncrypted, requireSealed } from './readable.ts';
import { withNewDataKey } from './sops/rekey.ts';
import { NOTHING_CHANGED } from '../base/no-change.ts';

export interface BundleRewrite extends Omit<LoadBundleOptions, 'now'> {
  readonly now: Date;
  readonly random: Random;
}

/** Refuses if the file no longer holds `before`, so that secrets written by someone else are not lost. */
export function rewriteBundle(file: BundleRewrite, before: SecretsBundle, after: SecretsBundle): Promise<void> {
  const { path } = file;
  return withFileEditLock(path, async () => {
    const { bundle } = await loadRequiredBundle(file);
    if (renderBundle(bundle) === renderBundle(after)) return;
    if (renderBundle(bundle) !== renderBundle(before))
      throw new IchorError('world-moved', `${path} was changed while this run used it`, {
        hint: 'The file was left as it is. Run the same command again.',
      });

    await replacePrivateFile(path, (await protectedText(file, after)).text);
  });
}

/** Returns the text that `rewriteBundle` would write. Rejects if the file's current encryption cannot be preserved. */
export async function protectedText(
  file: BundleRewrite,
  bundle: SecretsBundle,
): Promise<FileChange & { readonly text: string | Uint8Array }> {
  const { path, now, random, identities } = file;
  const present = (await readOptionalFile(path)) ?? '';
  const plain = renderBundle(bundle);
  if (isSopsText(present)) {
    const before = await openSops(present, path, await identities());
    refuseFalselyEncrypted(present, path);
    const context = { file: path, now, random, identities };
    const { opened, whyKeyStays } = await withNewDataKey(before, context);
    const text = requireSealed(replaceSopsContent(opened, plain, context), path, {
      hint: 'Decrypt the file, and encrypt it again without encrypted_regex or similar options.',
    });

    return { text: await readBack(text, dataKeyOf(opened), path), whyKeyStays };
  }

  if (/^\s*-----BEGIN AGE ENCRYPTED FILE-----/.test(present)) {
    const rule = await findCreationRule(path, readOptionalFile);
    if (rule !== undefined) return { text: await encryptAge(plain, { recipients: rule.recipients, armor: true }) };
    throw new IchorError('refused', `${path} is an age file, which does not list its recipients`, {
      hint: `${NOTHING_CHANGED} List the recipients in a .sops.yaml in the same directory, so that Ichor can re-encrypt the file.`,
    });
  }

  const isOfVals = hasValsReferences(present);
  if (!isOfVals && !/\$\{\w+\}/.test(present)) return { text: plain };

  throw new IchorError(
    'refused',
    `${path} takes its secrets from ${isOfVals ? 'vals' : 'the environment'}, where Ichor cannot store new ones`,
    {
      hint: `${NOTHING_CHANGED} Create an encrypted bundle with \`ichor secrets import\`, and set \`secrets:\` to its path.`,
    },
  );
}
