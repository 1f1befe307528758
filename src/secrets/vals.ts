/** Resolves `vals` references (`ref+op://…`) in a bundle, as topf does. */
import { visit } from 'yaml';
import { IchorError } from '../base/errors.ts';
import { readYamlDocument } from '../base/yaml-text.ts';

/** Runs a command and returns its output. */
export type RunSecretCommand = (command: readonly string[]) => Promise<string>;

export function hasValsReferences(text: string): boolean {
  return /^[^#\n]*:\s+["']?ref\+[a-z0-9]+:\/\//m.test(text);
}

/** Replaces each reference with its value. Values are fetched one at a time, since a password manager may prompt for each. */
export async function withValsValues(text: string, path: string, run: RunSecretCommand | undefined): Promise<string> {
  const document = readYamlDocument(text);
  if (document.errors.length > 0) return text;
  if (run === undefined)
    throw new IchorError(
      'secret-unavailable',
      `${path} takes its secrets from vals, which is not allowed to run here`,
      {
        hint: 'Use an encrypted bundle, or start `ichor watch` with --allow-exec.',
      },
    );

  const references: { value: unknown }[] = [];
  visit(document, { Scalar: (_, scalar) => void (String(scalar.value).startsWith('ref+') && references.push(scalar)) });

  for (const scalar of references) {
    // Discard the error, because it could quote a secret.
    const value = await run(['vals', 'get', String(scalar.value)]).catch(() => '');
    if (value.trim() === '')
      throw new IchorError(
        'secret-unavailable',
        `${path}: vals returned no value for ${String(scalar.value).split('?')[0]}`,
        {
          hint: 'Install vals and sign in to the secret store. `vals get REFERENCE` shows the reason.',
        },
      );

    scalar.value = value.trim();
  }

  return document.toString({ lineWidth: 0 });
}
