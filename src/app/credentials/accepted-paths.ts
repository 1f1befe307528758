/**
 * Lets a repository accept paths, such as templates, with a Git attribute. The cluster file's `accept` cannot do this, since a repository may
 * have no cluster file, or several.
 */
import type { KnownSecret } from '../../secrets/known-secrets.ts';
import type { TrackedFile } from '../../secrets/plaintext.ts';
import { SecretSearch } from '../../secrets/secret-search.ts';
import type { Finding } from '../../spec/finding.ts';
import type { GitPlace } from '../project/git-blobs.ts';
import { pathsWithAttribute } from './tracked-files.ts';

export const ACCEPT_ATTRIBUTE = 'ichor-accept';

/** True if only a name or a place suggests a secret. A private key or a token is recognised by its own text, and is never accepted. */
export function isGuess({ rule }: Finding): boolean {
  return rule === 'plaintext-secret' || rule === 'not-encrypted';
}

/**
 * Returns the paths among `files` whose guesses are silenced: those that have the attribute and hold no known secret. `readKnown` is called
 * only if a file has the attribute, since it may ask for a PIN.
 */
export async function acceptedPaths(
  place: GitPlace,
  files: readonly TrackedFile[],
  readKnown: () => Promise<readonly KnownSecret[]>,
): Promise<readonly string[]> {
  const paths = files.map(({ path }) => path);
  const marked = await pathsWithAttribute(place, ACCEPT_ATTRIBUTE, paths);
  if (marked.size === 0) return [];

  const search = new SecretSearch(await readKnown());

  return files
    .filter(({ path, text }) => marked.has(path) && search.read(Buffer.from(text), true).length === 0)
    .map(({ path }) => path);
}
