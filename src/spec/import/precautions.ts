/** Recognises the variables that an import has encrypted without knowing them to be secret: by their file, their place and the name that it gives. */
import { basename } from 'node:path';
import { isSecretVariable, mayNameSecret } from '../../base/secret-guesses.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import type { Cluster, SecretReference } from '../model.ts';
import { secretsOf } from '../node-features.ts';
import { createPatchReader } from '../patch-facts.ts';
import { VARIABLES } from '../patch-variables.ts';
import { environmentVariableOf, valuesOfPatch, type PatchValue } from './patch-values.ts';
import { UNVERIFIED_PREFIX, variableNameFor } from './variable-names.ts';

/** The file for secrets that are not part of the bundle format. */
export const VARIABLES_FILE = 'variables.sops.yaml';

export function precautionsOf(cluster: Cluster): readonly SecretReference[] {
  const imported = secretsOf(cluster).filter(
    ({ feature, reference }) =>
      feature === VARIABLES && reference.kind === 'sops' && basename(reference.path) === VARIABLES_FILE,
  );
  if (imported.length === 0) return [];

  const read = createPatchReader();
  const documents = new Set(cluster.nodes.flatMap((node) => read(node).documents));
  const values = [...documents].flatMap(({ value }) => valuesOfPatch(value));

  return imported.filter(({ path }) => isPrecaution(path.join('.'), values)).map(({ reference }) => reference);
}

/** One use in a secret field, or under a name such as `password`, makes the variable a secret like any other. */
function isPrecaution(name: string, values: readonly PatchValue[]): boolean {
  const reference = `\${${name}}`;
  const uses = values.filter(({ text }) => text.includes(reference));
  if (mayNameSecret(name) || isSecretVariable(name)) return false;
  if (uses.some(({ setting, keys }) => visibilityOf(setting) === 'secret' || mayNameSecret(keys.at(-1) ?? '')))
    return false;

  const isMadeByImport = (use: PatchValue): boolean =>
    visibilityOf(use.setting) === 'text' &&
    (environmentVariableOf(use)?.value ?? use.text).trim() === reference &&
    name.startsWith(variableNameFor(use));

  return name.startsWith(UNVERIFIED_PREFIX) || uses.some(isMadeByImport);
}
