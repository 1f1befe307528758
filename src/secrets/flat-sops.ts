/** Finds the readable secrets of a SOPS file in dotenv format. Its metadata proves nothing, since its rule may match no variable. */
import { findSecretsByPattern, isSecretVariable } from '../base/secret-guesses.ts';
import { isPlaceholder, VARIABLE } from './credential-lines.ts';
import { isMeantReadable, type ReadableSecret } from './readable.ts';
import { isEncryptedText } from './sops/cipher.ts';

/** As in a YAML file, every value counts if none is encrypted. */
export function readableVariables(text: string): readonly ReadableSecret[] {
  const variables = [...text.matchAll(/^(?!sops_|#)([^=\n]+)=(.*)$/gm)].map((match) => ({
    offset: match.index,
    name: match[1] ?? '',
    value: (match[2] ?? '').trim(),
  }));
  const clear = variables.filter(({ value }) => !isEncryptedText(value));
  const isMissed = clear.length === variables.length;

  return clear
    .filter(({ value }) => !isPlaceholder(value.replace(VARIABLE, '')))
    .filter(
      ({ name, value }) =>
        isSecretVariable(name) || findSecretsByPattern(value).length > 0 || (isMissed && !isMeantReadable([name])),
    )
    .map(({ offset, name }) => ({ offset, rule: 'plaintext-secret', what: name, key: name }));
}
