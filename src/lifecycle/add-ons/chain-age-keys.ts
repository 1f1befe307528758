/** Compares the age keys that the bootstrap chain gives to Flux with the recipients of the Secrets in Git. */
import { map, text as textIn, texts } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { recipientOf } from '../../secrets/age.ts';
import type { GitDocument, GitFiles } from '../../addons/git/held-chart.ts';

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

/** Names a Secret with which the cluster's Kustomizations decrypt, and that neither the chain nor an operator in Git creates. */
export function findMissingDecryptionSecret(
  documents: readonly GitDocument[],
  deployed: GitFiles,
  created: ReadonlySet<string>,
): string | undefined {
  const names = documents
    .filter(({ file, fields }) => fields['kind'] === 'Kustomization' && deployed.has(file))
    .flatMap(({ fields }) => textIn(map(map(map(fields, 'spec'), 'decryption'), 'secretRef'), 'name') ?? []);
  // With one key, Flux can decrypt the others.
  if (names.some((name) => [...created].some((secret) => secret.endsWith(`/${name}`)))) return undefined;
  const ofOperators = [...deployed.values()].filter((text) => /^kind: (?!Secret\b)\w*(Secret|Password)/m.test(text));
  return names.some((name) => ofOperators.some((text) => text.includes(name))) ? undefined : names[0];
}
