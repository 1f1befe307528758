import { existsSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path';
import { withoutNewPin } from '../../app/import/without-pin.ts';
import { withChainFindings } from '../../app/import/chain/check.ts';
import { writeWithChain } from '../../app/import/chain/propose.ts';
import type { ImportTools } from '../../app/import/from-configs.ts';
import { suggestImporter } from '../../app/import/folder.ts';
import { importedImageKeys } from '../../app/import/image-keys.ts';
import { plannedInstaller } from '../../app/import/planned-installer.ts';
import { checkedFile, comparison, type FileCheck } from '../../app/import/report.ts';
import { findSchematics, withReorderedExtensions } from '../../app/import/schematics.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { configOf } from '../../render/configured.ts';
import { loadBundle } from '../../secrets/bundle-file.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { readOptionalFile } from '../../secrets/private-file.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import { decryptSops, isSopsText } from '../../secrets/sops/file.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import { configDifferences, type ConfigDifference } from '../../spec/import/differences.ts';
import { secretsOfDocuments } from '../../spec/import/hidden-values.ts';
import { resolvedVariables } from '../../spec/import/secret-variables.ts';
import { migrateToDocuments } from '../../spec/import/talhelper/early-documents.ts';
import { importTalhelper, installersOf, type TalhelperImport } from '../../spec/import/talhelper/import.ts';
import { schematicOf } from '../../spec/import/talhelper/installer.ts';
import { renderAsTalhelper } from '../../spec/import/talhelper/made.ts';
import { readProject, type Project, type ProjectFile } from '../../spec/import/talhelper/project.ts';
import { specText } from '../../spec/import/write-spec.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import { VARIABLES } from '../../spec/patch-variables.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import type { IchorContext } from '../context.ts';
import { endImport, clusterFileFolder, importTools, refuseSecrets, reportImport } from './import-output.ts';
import { VARIABLES_FILE } from '../../spec/import/precautions.ts';
import { canEncrypt, writeVariables, type SecretsTarget } from './import-secret-files.ts';
import { namedFileOf } from '../output.ts';
import type { ImportTalhelperFlags } from './import.ts';
import { renovateNotes } from '../../spec/import/renovate-comments.ts';
import { readAs } from '../../app/project/other-files.ts';
import { refuseExisting } from './import-target.ts';
import { UnusableKeyError } from '../../secrets/bundle-check.ts';

export async function runImportTalhelper(
  this: IchorContext,
  flags: ImportTalhelperFlags,
  path: string = '.',
): Promise<void> {
  const file = findTalconfig(this, path);
  const folder = dirname(file);
  const home = clusterFileFolder(this, flags, folder);
  const target = { file: relative(this.cwd, resolve(home, VARIABLES_FILE)), age: undefined };
  const variablesFile = (await mayWriteVariables(this, flags, target)) ? VARIABLES_FILE : undefined;
  const { project, sources } = await readAs(this.cwd, path, { what: 'a talconfig.yaml', kinds: ['talhelper'] }, () =>
    openProject(this, flags, file, variablesFile),
  );
  refuseExisting(this, flags, sources);
  const bundle = await bundleOf(this, { project, folder });
  const tools = importTools(this, flags, home);
  const found = await findSchematics(
    explainMissingValues(project, () => installersOf(project, bundle)),
    {
      texts: project.nodes.map((node) => JSON.stringify(schematicOf(node))),
      read: tools.readSchematic,
    },
  );
  const imported = explainMissingValues(project, () =>
    importTalhelper(project, {
      bundle,
      installerOf: plannedInstaller,
      imageOf: (machine) => importedImageKeys(machine, found.schematics),
      relocated: (name) => pathFrom(home, resolve(folder, name)),
    }),
  );
  const secrets = secretsToRedact({ project, imported, bundle });
  const { text, findings, cluster, chainNotes } = await checkedWithChain(imported, {
    ...tools,
    secrets,
    sources,
    variables: imported.variables,
  });
  if (cluster === undefined && project.unfilled !== undefined) throw project.unfilled;

  const old = findings.find(({ rule }) => rule === 'talos-too-old');
  const compared =
    old === undefined
      ? comparison(cluster, (loaded) =>
          withReorderedExtensions(differencesOf(loaded, { project, imported, bundle }), found.schematics),
        )
      : { differences: [], notCompared: old.message };
  const notes = [...imported.notes, ...found.notes, ...chainNotes, ...renovateNotes(text, sources)];
  refuseSecrets(notes, flags);
  await writeVariables(
    this,
    target,
    imported.variables.filter((variable) => variable.file === VARIABLES_FILE),
  );
  await reportImport(this, flags, await withChainFindings({ text, findings, ...compared, notes, secrets }, tools));
  endImport({ findings });
}

/** False if the cluster file is only printed, if no rule says whom to encrypt for, or if the file is there already. */
async function mayWriteVariables(
  context: IchorContext,
  flags: ImportTalhelperFlags,
  target: SecretsTarget,
): Promise<boolean> {
  if (namedFileOf(flags.to) === undefined || existsSync(resolve(context.cwd, target.file))) return false;

  return canEncrypt(context, target);
}

function secretsToRedact({ project, imported, bundle }: ComparisonInput): readonly string[] {
  const values = [...project.variables.secret, ...imported.variables].map(({ value = '' }) => value);

  return [
    ...secretValuesOf(bundle),
    ...values.filter((value) => value.length > 7),
    ...secretsOfDocuments([project.values]),
  ];
}

/** The chain depends on what the machine configs leave out, so the file is first loaded without it. */
async function checkedWithChain({ text, spec }: TalhelperImport, tools: ImportTools & FileCheck) {
  const plain = await checkedFile(text, tools);
  const { cluster } = plain;
  if (cluster === undefined) return { ...plain, chainNotes: [] };

  const [plane] = controlPlanes(cluster);
  const kubernetes = plane && configOf(cluster, plane)?.kubernetes;

  return writeWithChain({ ...tools, name: cluster.name, kubernetes }, async ({ gitops, bootstrap, notes }) => {
    if (bootstrap === undefined) return { ...plain, chainNotes: notes };
    const whole = specText({ ...spec, values: { ...spec.values, gitops, bootstrap } });
    return { ...(await checkedFile(whole, tools)), chainNotes: notes };
  });
}

/** Also returns each file that was read, as it is stored. */
async function openProject(
  context: IchorContext,
  flags: ImportTalhelperFlags,
  file: string,
  variablesFile: string | undefined,
) {
  const texts = new Map<string, string>();
  const folder = dirname(file);
  const sources = createSystemSources({ folder, env: context.env, signal: context.signal });
  const read = async (name: string, mayBeLocked = false): Promise<ProjectFile | undefined> => {
    const text = await readOptionalFile(resolve(folder, name));
    if (text === undefined) return undefined;

    texts.set(relative(folder, resolve(folder, name)), text);
    if (!isSopsText(text)) return { text, isSecret: false };

    try {
      return { text: await decryptSops(text, name, await sources.identities()), isSecret: true, encrypted: text };
    } catch (reason) {
      if (!mayBeLocked || !(reason instanceof IchorError)) throw reason;
      return { text, isSecret: true, lockedBy: messageOf(reason) };
    }
  };
  const has = async (name: string): Promise<boolean> => existsSync(resolve(folder, name));
  const envFiles = namedFiles(context, flags.envFile);
  const secretFiles = namedFiles(context, flags.secretFile);
  const project = await readProject({
    file: basename(file),
    read,
    has,
    variablesFile,
    env: context.env,
    envFiles,
    secretFiles: secretFiles && secretFiles.map((name) => pathFrom(folder, name)),
  });

  return { project, sources: [...texts].map(([name, text]) => ({ file: name, text })) };
}

/** When a step fails because a value is missing, the error names that value. */
function explainMissingValues<Result>({ unfilled }: Project, step: () => Result): Result {
  try {
    return step();
  } catch (reason) {
    throw reason instanceof IchorError && unfilled !== undefined ? unfilled : reason;
  }
}

function findTalconfig(context: IchorContext, path: string): string {
  const full = resolve(context.cwd, path);
  if (existsSync(full) && !statSync(full).isDirectory()) return full;

  const found = ['talconfig.yaml', 'talconfig.yml'].map((name) => join(full, name)).find((name) => existsSync(name));
  if (found !== undefined) return found;

  throw new IchorError('not-found', `there is no talconfig.yaml in ${path}`, {
    hint: suggestImporter(context.cwd, path) ?? 'Pass the path of talconfig.yaml, or of its directory.',
  });
}

/** Resolves files given on the command line. Unlike in talhelper, a missing file is an error. */
function namedFiles(context: IchorContext, names: readonly string[] | undefined): readonly string[] | undefined {
  return names?.map((name) => {
    const path = resolve(context.cwd, name);
    if (existsSync(path)) return path;
    throw new IchorError('not-found', `there is no file ${name}`, {
      hint: 'Paths of --env-file and --secret-file are relative to the current directory, as in talhelper.',
    });
  });
}

/** Returns `target` relative to the cluster file's folder, so that the project can be moved as a whole. */
function pathFrom(home: string, target: string): string {
  const filePath = relative(home, target);
  return isAbsolute(filePath) || filePath.startsWith('..') ? filePath : `./${filePath}`;
}

interface OpenedProject {
  readonly project: Project;
  readonly folder: string;
}

/** Opens the project's bundle, or generates a throwaway one. The comparison only needs the same bundle on both sides. */
async function bundleOf(context: IchorContext, { project, folder }: OpenedProject): Promise<SecretsBundle> {
  const sources = createSystemSources({ folder, env: context.env, signal: context.signal });
  if (project.secrets !== undefined) {
    try {
      const variables = [...project.variables.nonSecret, ...project.variables.secret];
      const loaded = await loadBundle({
        path: resolve(folder, project.secrets),
        env: { ...context.env, ...Object.fromEntries(variables.map(({ name, value }) => [name, value])) },
        identities: sources.identities,
      });
      if (loaded !== undefined) return loaded.bundle;
    } catch (reason) {
      if (!(reason instanceof IchorError) || reason instanceof UnusableKeyError) throw reason;
    }
  }

  return generateBundle({
    talos: 'v1.13.0',
    random: context.random,
    now: wallClock.date(),
    serviceAccountKey: 'ecdsa-p256',
  });
}

interface ComparisonInput {
  readonly project: Project;
  readonly imported: TalhelperImport;
  readonly bundle: SecretsBundle;
}

/** Renders the imported cluster, and compares it with talhelper's output. */
function differencesOf(cluster: Cluster, { project, imported, bundle }: ComparisonInput): readonly ConfigDifference[] {
  const features = [
    ...samplesFor(cluster).filter(({ name }) => name !== VARIABLES),
    resolvedVariables(imported.variables),
  ];
  const rendered = renderAll(cluster, { bundle, features });

  return imported.nodes.flatMap(({ name, source }) => {
    const original = renderAsTalhelper(project, source, bundle);
    const own = rendered.get(name);

    return configDifferences(
      name,
      migrateToDocuments(original, project.talos),
      migrateToDocuments(own === undefined ? [] : withoutNewPin(own, original), project.talos),
    );
  });
}
