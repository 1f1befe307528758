/** Finds the comments that SOPS has left readable. A rule such as Flux' encrypts only those among the values that it selects. */
import { assignedCredentials } from './credential-lines.ts';
import { isOrdinary } from './secret-matcher.ts';
import { isEncryptedText } from './sops/cipher.ts';
import { commentTokens } from './sops/document.ts';

export interface ReadableComment {
  readonly offset: number;
  readonly line: number;
  /** It has the form `password: VALUE`. */
  readonly hasCredential: boolean;
}

/** Without the directives of editors and linters. */
export function readableComments(text: string): readonly ReadableComment[] {
  return commentTokens(text)
    .filter(
      ([, comment]) =>
        !isEncryptedText(comment.slice(1)) && !/^#\W*(?:$|yaml-language-server:|yamllint )/.test(comment),
    )
    .map(([offset, comment]) => ({
      offset,
      line: text.slice(0, offset).split('\n').length,
      // A word, a link or a path says where the credential comes from.
      hasCredential: assignedCredentials(comment).some(
        (value) =>
          /\d/.test(value) && !isOrdinary(value) && !/:\/\/|^[`(]|^(?:base64|1password|\d+-[a-z]+$)/i.test(value),
      ),
    }));
}
