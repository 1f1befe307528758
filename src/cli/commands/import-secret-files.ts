/** `--secrets-to`: writes an imported cluster's bundle, and a second file with the other secrets from its machine configs. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { stringify } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { wallClock } from '../../base/system.ts';
import { createBundle } from '../../secrets/bundle-file.ts';
import { createPrivateFile, readOptionalFile } from '../../secrets/private-file.ts';
import { findCreationRule } from '../../secrets/sops/creation-rules.ts';
import { encryptSops, type SopsEncryption } from '../../secrets/sops/file.ts';
import { VARIABLES_FILE } from '../../spec/import/precautions.ts';
import type { SecretVariable } from '../../spec/import/secret-variables.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { IchorContext } from '../context.ts';
import { say } from '../output.ts';
import { requireSealed } from '../../secrets/readable.ts';
import { identitiesOf } from '../../app/credentials/secrets.ts';
import { onlyFor } from '../../secrets/sops/key-rule.ts';
import { reportAccess } from '../../app/credentials/file-access.ts';

export function variablesFile(bundle: string): string {
  return join(dirname(bundle), VARIABLES_FILE);
}

export interface ImportedSecrets {
  readonly bundle: SecretsBundle;
  readonly variables: readonly SecretVariable[];
}

export interface SecretsTarget {
  readonly file: string;
  /** Recipients that override `.sops.yaml`. */
  readonly age: readonly string[] | undefined;
}

/** Throws if the secrets file exists or cannot be encrypted. Call this before starting the import. */
export async function refuseUnprotected(context: IchorContext, target: SecretsTarget): Promise<void> {
  if (existsSync(resolve(context.cwd, target.file))) throw alreadyExistsError(target.file);
  await ruleFor(context, target);
}

/** Writes nothing if any of the files already exists or cannot be encrypted. */
export async function writeSecretFiles(
  context: IchorContext,
  target: SecretsTarget,
  { bundle, variables }: ImportedSecrets,
): Promise<void> {
  const { file, age } = target;
  const beside = variablesFile(file);
  const others = variables.length === 0 ? undefined : await encryptVariables(context, { file: beside, age }, variables);
  await createBundle({
    path: resolve(context.cwd, file),
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context, undefined),
    content: { kind: 'given', bundle },
    protection: age && { kind: 'recipients', recipients: age },
  });
  say(context, `Wrote the secrets bundle to ${file}, encrypted.`);
  await reportAccess(context, file);
  if (others !== undefined) await writeEncryptedFile(context, beside, { text: others, count: variables.length });
}

/** A rule that cannot be read counts, so that its fault is reported only if there is something to encrypt. */
export async function canEncrypt(context: IchorContext, { file, age }: SecretsTarget): Promise<boolean> {
  if (age !== undefined) return true;

  return findCreationRule(resolve(context.cwd, file), readOptionalFile).then(
    (rule) => rule !== undefined,
    () => true,
  );
}

/** Writes only the variables file, without a bundle. */
export async function writeVariables(
  context: IchorContext,
  target: SecretsTarget,
  variables: readonly SecretVariable[],
): Promise<void> {
  if (variables.length > 0)
    await writeEncryptedFile(context, target.file, {
      text: await encryptVariables(context, target, variables),
      count: variables.length,
    });
}

async function writeEncryptedFile(
  context: IchorContext,
  file: string,
  { text, count }: { readonly text: string; readonly count: number },
): Promise<void> {
  if (!(await createPrivateFile(resolve(context.cwd, file), text))) throw alreadyExistsError(file);
  say(context, `Wrote ${counted(count, 'secret')} to ${file}, encrypted.`);
  await reportAccess(context, file);
}

async function encryptVariables(
  context: IchorContext,
  target: SecretsTarget,
  variables: readonly SecretVariable[],
): Promise<string> {
  const { file } = target;
  if (existsSync(resolve(context.cwd, file))) throw alreadyExistsError(file);

  const rule = await ruleFor(context, target);
  const values = stringify(Object.fromEntries(variables.map(({ name, value }) => [name, value])));
  const text = await encryptSops(values, rule, {
    file,
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context, undefined),
  });

  return requireSealed(text, file, { isSecret: () => true });
}

async function ruleFor(context: IchorContext, { file, age }: SecretsTarget): Promise<SopsEncryption> {
  const rule = await findCreationRule(resolve(context.cwd, file), readOptionalFile);
  if (age !== undefined) return onlyFor(age, rule);
  if (rule !== undefined) return rule;
  throw new IchorError('secret-unavailable', `${file} cannot be encrypted: no .sops.yaml rule matches its path`, {
    hint: 'Run the command again with --own-key to encrypt for your age key, which is created if needed. Or pass a public key with --age age1…, or write a .sops.yaml (docs/guide/secrets.md).',
  });
}

function alreadyExistsError(file: string): IchorError {
  return new IchorError('refused', `${file} already exists`, {
    hint: 'Ichor never overwrites secrets. Move the file away, or import into another directory.',
  });
}
