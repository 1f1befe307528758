/** Compares the age keys that the bootstrap chain gives to Flux with the recipients of the Secrets in Git. */
import { texts } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { recipientOf } from '../../secrets/age.ts';
import type { GitFiles } from '../../addons/git/held-chart.ts';

/** Names an encrypted Secret among `files`, if the supplied Secrets have age keys and those open none of the files. */
export async function findLockedSecret(supplied: readonly Manifest[], files: GitFiles): Promise<string | undefined> {
  const identities = supplied
    .flatMap((object) => Object.entries(texts(object, 'data')))
    .filter(([key]) => key.endsWith('.agekey'))
    .flatMap(
      ([, value]) =>
        Buffer.from(value, 'base64')
          .toString()
          .match(/^AGE-SECRET-KEY-\S+/gm) ?? [],
    );
  if (identities.length === 0) return undefined;
  // A damaged key opens nothing.
  const recipients = (await Promise.all(identities.map((one) => recipientOf(one).catch(() => [])))).flat();
  const encrypted = [...files].filter(([, text]) => /^kind: Secret\s*$/m.test(text) && /recipient: age1/.test(text));
  const opensOne = encrypted.some(([, text]) => recipients.some((recipient) => text.includes(recipient)));
  return opensOne ? undefined : encrypted[0]?.[0];
}
