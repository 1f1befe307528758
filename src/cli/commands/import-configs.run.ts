/** `ichor import talosctl`, and the code shared by all imports of complete machine configs. */
import { relative, resolve, dirname } from 'node:path';
import { readConfigsFolder } from '../../app/import/folder.ts';
import { importConfigs, type ConfigsInput } from '../../app/import/from-configs.ts';
import type { ImportReport } from '../../app/import/report.ts';
import { IchorError } from '../../base/errors.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import type { IchorContext } from '../context.ts';
import { endImport, clusterFileFolder, importTools, reportImport } from './import-output.ts';
import { refuseUnprotected, variablesFile, writeSecretFiles } from './import-secret-files.ts';
import type { ImportConfigsFlags } from './import.ts';
import { readAs } from '../../app/project/other-files.ts';
import { CONTROL_PLANE_KIND } from '../../spec/other-file.ts';
import { mkdir } from 'node:fs/promises';
import { refuseExisting } from './import-target.ts';
import { ownRecipient } from '../../app/credentials/own-key.ts';
import { assertUsableKeys } from '../../secrets/bundle-check.ts';

export const DEFAULT_SECRETS = 'secrets.sops.yaml';

export async function runImportConfigs(this: IchorContext, flags: ImportConfigsFlags, path: string): Promise<void> {
  const folder = await readAs(this.cwd, path, CONTROL_PLANE_KIND, () =>
    readConfigsFolder(this.cwd, { named: path, home: clusterFileFolder(this, flags) }),
  );
  endImport(
    await writeImport(this, flags, {
      ...folder,
      source: 'machine configs',
      notes: [...folder.notes, VERSIONS_UNVERIFIED_NOTE],
    }),
  );
}

/** A note for imports that do not query the nodes. */
export const VERSIONS_UNVERIFIED_NOTE: ImportNote = {
  kind: 'check',
  place: 'talos, image',
  what: 'taken from the configs',
  reason:
    'these may be out of date, because an upgrade does not rewrite a config. If `ichor plan` shows an upgrade, use `ichor import cluster`, which asks the nodes',
};

/** Writes the cluster file and, with --secrets-to, the secrets. Checks first that both can be written. */
export async function writeImport(
  context: IchorContext,
  flags: ImportConfigsFlags,
  input: Omit<ConfigsInput, 'paths'>,
): Promise<ImportReport> {
  const { secretsTo } = flags;
  await refuseUnwritable(context, flags, input.sources);
  const home = clusterFileFolder(context, flags);
  const bundle = secretsTo === undefined ? DEFAULT_SECRETS : relative(home, resolve(context.cwd, secretsTo));
  const paths = { bundle, variables: secretsTo === undefined ? undefined : variablesFile(bundle) };
  const made = await importConfigs({ ...input, paths }, importTools(context, flags, home));
  const missing = 'missing' in made.bundle ? made.bundle.missing : undefined;
  if (!('missing' in made.bundle)) assertUsableKeys(made.bundle, input.source);

  if (secretsTo !== undefined) {
    if ('missing' in made.bundle)
      throw new IchorError('invalid-input', `no secrets bundle can be extracted from these configs: ${missing}`);
    const variables = made.variables.filter(({ file }) => file === paths.variables);
    await mkdir(dirname(resolve(context.cwd, secretsTo)), { recursive: true });
    const age = flags.ownKey === true ? [await ownRecipient(context), ...(flags.age ?? [])] : flags.age;
    await writeSecretFiles(context, { file: secretsTo, age }, { bundle: made.bundle, variables });
  }

  const report = { ...made, notes: [...made.notes, ...(secretsTo === undefined ? [bundleNote(missing)] : [])] };
  await reportImport(context, flags, report);
  return report;
}

export async function refuseUnwritable(
  context: IchorContext,
  flags: ImportConfigsFlags,
  inputs?: ConfigsInput['sources'],
): Promise<void> {
  const { to, secretsTo, age, ownKey = false } = flags;
  refuseExisting(context, flags, inputs);
  if (secretsTo === undefined) {
    if (age === undefined && !ownKey) return;
    throw new IchorError('invalid-input', `${ownKey ? '--own-key' : '--age'} has no effect without --secrets-to`, {
      hint: 'Add --secrets-to secrets.sops.yaml.',
    });
  }

  const secretFiles = [secretsTo, variablesFile(secretsTo)].map((file) => resolve(context.cwd, file));
  if (to !== undefined && secretFiles.includes(resolve(context.cwd, to)))
    throw new IchorError('refused', `${to} cannot hold both the cluster file and secrets`, {
      hint: 'Choose another path for the new cluster file with --to.',
    });

  // The own key needs no rule, and is created only when there is something to encrypt.
  await refuseUnprotected(context, { file: secretsTo, age: ownKey ? [] : age });
}

function bundleNote(missing: string | undefined): ImportNote {
  const reason =
    missing === undefined
      ? 'the cluster file contains no secrets. Add --secrets-to to extract them into a bundle and to encrypt the values of `variables`'
      : `put the cluster’s own bundle at this path, because these configs lack some of its secrets: ${missing}`;
  return { kind: 'check', place: 'secrets', what: DEFAULT_SECRETS, reason };
}
