/**
 * Converts complete machine configs into a checked cluster file. All importers except talhelper use this. It derives keys, adds patches for
 * the rest, replaces secrets with references, then renders the result and compares it with the input.
 */
import { stringify } from 'yaml';
import { IchorError } from '../../base/errors.ts';
import type { Random } from '../../base/system.ts';
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import { unknownSettings, type UnknownSetting } from '../../observe/machine-config/unknown-settings.ts';
import { isWholeDocument } from '../../talos/settings/setting.ts';
import { bundleFromMachineConfig } from '../../secrets/bundle-extract.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import type { Change } from '../../spec/import/config-patch.ts';
import { effectiveConfigOf, versionsOf } from '../../spec/import/config-keys.ts';
import { configDifferences } from '../../spec/import/differences.ts';
import { factorOutSharedValues, type FactoredSpec } from '../../spec/import/factored.ts';
import {
  draftFromConfigs,
  OPTIONAL_KEYS,
  FALLBACK_VERSIONS,
  type ConfigsDraft,
  type DraftOptions,
} from '../../spec/import/from-configs.ts';
import type { MachineConfig, ConfigFile } from '../../spec/import/machine-configs.ts';
import { kernelArgumentNotes, machineImage } from '../../spec/import/machine-image.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { withPatchFiles, type PatchFile } from '../../spec/import/patch-files.ts';
import { remainingChanges, withPatches } from '../../spec/import/remainder.ts';
import { secretsOfDocuments } from '../../spec/import/hidden-values.ts';
import {
  resolvedVariables,
  exposedSecretNotes,
  variableNotes,
  withReferences,
  type SecretVariable,
  exposedVariableNotes,
} from '../../spec/import/secret-variables.ts';
import { withSecretNamesInPatches } from '../../spec/import/secret-names.ts';
import { isControlledByKey, type Key } from '../../spec/import/settings.ts';
import { specText } from '../../spec/import/write-spec.ts';
import { loadCluster } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { encodeDocumentsFor } from '../../talos/documents-text.ts';
import { applyPatches } from '../../talos/patch/patch.ts';
import type { Schematic } from '../../talos/schematic/schematic.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { addonNotes, withAddons, type RunningAddons } from './addons/addon-keys.ts';
import { withChainFindings, type ChainCheck } from './chain/check.ts';
import { writeWithChain, type ChainInput } from './chain/propose.ts';
import { ANY_RELEASE, normalizeConfigFormat } from './config-format.ts';
import { importedImageKeys, pinnedNotes } from './image-keys.ts';
import { createFormRenderer } from './nearest-form.ts';
import { checkedFile, CLUSTER_FILE, comparison, type FileCheck, type ImportReport } from './report.ts';
import { findSchematics, type ReadSchematic, withReorderedExtensions } from './schematics.ts';
import { manualStepNotes } from '../../spec/import/advice.ts';
import { withLiterals } from '../../spec/import/literals.ts';
import { withPatchesInFiles } from '../../spec/import/long-patches.ts';
import { withoutNegatedLabel } from '../../spec/import/negated-labels.ts';
import { withValuesInFiles } from './addons/values-files.ts';
import { renovateNotes } from '../../spec/import/renovate-comments.ts';
import { withAddonComments } from './addons/version-comments.ts';
import { importWithValidKeys } from './valid-keys.ts';
import { UNREAD_RECORD_NOTE, UNVERIFIED_KEYS } from '../../spec/import/unverified-values.ts';
import { valueAt } from '../../spec/patch-facts.ts';
import { FROM_BUNDLE } from '../../talos/settings/rows/keys.ts';

export interface ImportTools extends Pick<FileCheck, 'verify' | 'readFile'>, Pick<ChainInput, 'readClone'>, ChainCheck {
  readonly random: Random;
  /** True if the cluster file is written to disk instead of printed. Long patches can then go into separate files beside it. */
  readonly writesFiles?: boolean;
  /** If absent, no Image Factory is queried. */
  readonly readSchematic?: ReadSchematic;
}

export interface ConfigsInput {
  readonly configs: readonly MachineConfig[];
  /** Where the configs came from, worded to complete the sentence "Imported from …". */
  readonly source: string;
  /**
   * The paths of the secrets files, as written in the cluster file. `variables` is the file for secrets that are not part of the bundle; without
   * it, they are read from environment variables.
   */
  readonly paths: {
    readonly bundle: string;
    readonly variables?: string;
    readonly isBundlePlain?: boolean;
  };
  /** Patch files found beside the configs. They may already have been applied. */
  readonly patchFiles?: readonly PatchFile[];
  /** The imported files as they are stored, for their Renovate comments. */
  readonly sources?: readonly ConfigFile[];
  /** The contents of project files that may be Image Factory schematics. They are matched to installer images by hash. */
  readonly schematicTexts?: readonly string[];
  /** The schematics that nodes report for their images, keyed by id. */
  readonly schematics?: ReadonlyMap<string, Schematic>;
  /** Variables that the retained patches refer to. */
  readonly variables?: readonly SecretVariable[];
  /** Values of the project's encrypted files, which the cluster file must not show. */
  readonly encryptedValues?: readonly SecretVariable[];
  /** What variables have filled in a running cluster, by its own record. */
  readonly variableValues?: readonly string[];
  /** Variables may have filled values of the running cluster, and its record cannot say which. */
  readonly isRecordUnread?: boolean;
  /** Set only when importing a running cluster. */
  readonly addons?: RunningAddons;
  readonly notes?: readonly ImportNote[];
  /** Secret values found in the project's other files. */
  readonly secrets?: readonly string[];
}

export interface ConfigsImport extends ImportReport {
  /** The bundle extracted from the configs, or the reason why extraction failed. */
  readonly bundle: SecretsBundle | { readonly missing: string };
  /** The variables that the cluster file refers to. */
  readonly variables: readonly SecretVariable[];
}

export async function importConfigs(input: ConfigsInput, tools: ImportTools): Promise<ConfigsImport> {
  const working = input.configs.map(withoutNegatedLabel);
  const configs = working.map(({ config }) => normalizeConfigFormat(config));
  const own = extractBundle(configs);
  const hasBundle = !('missing' in own);
  const bundle = hasBundle ? own : await sampleBundle(FALLBACK_VERSIONS.talos, tools.random);
  const images = await imagesOf(configs, input, tools);
  const rendering = { bundle, hasBundle, variables: input.variables ?? [], readFile: tools.readFile };
  const notes = [
    ...[...working, images].flatMap((part) => part.notes),
    ...(input.isRecordUnread === true ? [UNREAD_RECORD_NOTE] : []),
  ];
  const { source, paths, encryptedValues: encrypted } = input;
  const options = { secrets: paths.bundle, source, encrypted, imageOf: images.imageOf };
  const unverifiedKeys = input.isRecordUnread === true ? UNVERIFIED_KEYS : [];
  const imported = await importWithValidKeys(async (asPatches) => {
    const made = await draftWithoutConflictingKeys(
      configs,
      { ...options, asPatches: [...unverifiedKeys, ...asPatches] },
      rendering,
    );
    const { cluster, ...report } = await completeDraft(
      made,
      { ...input, configs, notes: [...(input.notes ?? []), ...notes] },
      { ...rendering, ...images },
      tools,
    );

    // A key takes no reference, so a setting with such a value is better off in a patch.
    const exposed = exposedVariableNotes(report.text, input.variableValues ?? []);

    return {
      report: { ...report, bundle: own, notes: [...report.notes, ...exposed] },
      keys: replaceableKeys(made.draft),
      errors: exposed.length + (await countErrors(report.findings, cluster, tools)),
    };
  });

  return withChainFindings(imported, tools);
}

/** `certSANs` and `install` are missing, because no patch is made for them. */
function replaceableKeys({ values, nodes }: ConfigsDraft['draft']): readonly Key[] {
  const holders = [values['network'], ...nodes.map((node) => node.values)];
  const isUsed = (key: Key): boolean => holders.some((holder) => valueAt(holder, key) !== undefined);
  return [...OPTIONAL_KEYS.filter((key) => key !== 'certSANs' && isUsed(key)), 'kubeSpan', 'links'];
}

/** Also counts Talos' refusals, which `check` looks for only once the file has no other error. */
async function countErrors(
  found: ImportReport['findings'],
  cluster: Cluster | undefined,
  { verify }: ImportTools,
): Promise<number> {
  if (found.length === 0) return 0;
  if (cluster === undefined) return Infinity;

  const verified = await verify(cluster).catch((reason: unknown) => {
    if (reason instanceof IchorError) return [];
    throw reason;
  });

  return new Set([...found, ...verified].filter(({ severity }) => severity === 'error').map(({ message }) => message))
    .size;
}

/** Unknown kinds of documents are left out: the table of settings hides all of them but their names. */
function unknownFieldsOf(configs: readonly MachineConfig[]): readonly UnknownSetting[] {
  return configs
    .flatMap(({ documents }) => documents)
    .flatMap(({ value }) => unknownSettings(stringify(value), futurePatchOf(NEWEST.minor)))
    .filter((setting) => !isWholeDocument(setting));
}

function draftWithReferences(made: ConfigsDraft, input: ConfigsInput, bundle: SecretsBundle) {
  const { configs, paths } = input;
  const documents = configs.flatMap((config) => config.documents);

  return withReferences(withLiterals(withSecretNamesInPatches(made.draft, made.configs, input), documents), {
    secret: [...(input.variables ?? []), ...bundleVariables(bundle, paths)],
    nonSecret: [],
    variableValues: input.variableValues ?? [],
    isRecordUnread: input.isRecordUnread === true,
    isOfConfigs: true,
    unknownFields: unknownFieldsOf(configs),
    targetFile: paths.variables,
  });
}

/** Adds patch files, references and add-ons, then checks the file and compares its configs with the old ones. */
async function completeDraft(
  made: ConfigsDraft,
  input: ConfigsInput,
  { imageOf, schematics, ...rendering }: Rendering & Awaited<ReturnType<typeof imagesOf>>,
  tools: ImportTools,
) {
  const { configs } = input;
  const { bundle } = rendering;
  const files = withPatchFiles(made.draft, input.patchFiles ?? [], (node, text) =>
    patchChangesConfig(made.configs.get(node), text),
  );
  const referring = draftWithReferences({ ...made, draft: files.draft }, input, bundle);
  const secrets = [
    ...(input.secrets ?? []),
    ...(input.encryptedValues ?? []).flatMap(({ value = '' }) => (value.length > 7 ? [value] : [])),
    ...secretValuesOf(bundle),
    ...referring.variables.flatMap(({ value = '', setting }) => (setting === undefined ? [] : value)),
    ...secretsOfDocuments(configs.flatMap(({ documents }) => documents.map(({ value }) => value))),
  ];
  const chain = chainInputOf(made, input, tools);
  const { cluster, addons, draft, spec, variables, ...written } = await writeWithChain(chain, async (proposed) => {
    const values = withValuesInFiles(proposed, tools.readFile);
    const whole = withAddons(referring, values.addons, input.paths.variables);
    const factored = factorOutSharedValues(whole.draft);
    const file = await writtenFiles(factored, values.files, input, { ...tools, secrets, variables: whole.variables });
    return { ...file, addons: values.addons, draft: whole.draft, spec: factored, variables: whole.variables };
  });
  const compare = (loaded: Cluster) =>
    withReorderedExtensions(differencesOf(loaded, made.configs, { ...rendering, variables }), schematics);

  return {
    ...written,
    ...comparison(cluster, compare),
    notes: [
      ...(input.notes ?? []),
      ...addonNotes(addons, cluster),
      ...[made, files].flatMap(({ notes }) => notes),
      ...variableNotes(variables),
      ...manualStepNotes(draft, spec),
      ...[...made.configs].flatMap(([name, config]) =>
        kernelArgumentNotes(name, config, imageOf(config).image?.['kernelArgs']),
      ),
      ...written.notes,
    ],
    secrets,
    cluster,
    variables,
  };
}

function chainInputOf(
  { draft, configs }: ConfigsDraft,
  { addons }: ConfigsInput,
  { readClone }: ImportTools,
): ChainInput {
  const plane = [...configs.values()].find(({ role }) => role === 'controlplane');
  const kubernetes = plane && effectiveConfigOf(plane).kubernetes;
  return { name: String(draft.values['name']), kubernetes, addons, readClone };
}

async function writtenFiles(
  whole: FactoredSpec,
  values: ReadonlyMap<string, string>,
  { sources = [], encryptedValues = [], addons }: ConfigsInput,
  tools: ImportTools & FileCheck,
) {
  const existing = (path: string): string | undefined => tools.readFile?.(path);
  const { spec, files: patches } =
    tools.writesFiles === true
      ? withPatchesInFiles(whole, existing)
      : { spec: whole, files: new Map<string, string>() };
  const files = new Map([...patches, ...values]);
  const readFile = (path: string): string | undefined => files.get(path) ?? existing(path);
  const commented = addons === undefined ? spec : await withAddonComments(spec, readFile);
  const checked = await checkedFile(specText(commented), { ...tools, readFile, sources });
  const all = [checked.text, ...files.values()].join('\n');

  return { ...checked, files, notes: [...renovateNotes(all, sources), ...exposedSecretNotes(all, encryptedValues)] };
}

function extractBundle(configs: readonly MachineConfig[]): ConfigsImport['bundle'] {
  let missing = 'no control plane config was found';
  for (const { documents, file } of configs.filter(({ role }) => role === 'controlplane')) {
    const extraction = bundleFromMachineConfig(encodeDocumentsFor(documents, ANY_RELEASE), file);
    if (extraction.kind === 'bundle') return extraction.bundle;
    missing = extraction.explanation;
  }

  return { missing };
}

/** Lets patches refer to the bundle's encryption keys instead of repeating them. */
function bundleVariables({ secrets }: SecretsBundle, paths: ConfigsInput['paths']): readonly SecretVariable[] {
  const keys = [
    ['SECRETBOX_KEY', 'secretboxencryptionsecret'],
    ['AESCBC_KEY', 'aescbcencryptionsecret'],
  ] as const;
  return keys.flatMap(([name, key]) => {
    const value = secrets[key];
    if (value === undefined) return [];
    return paths.isBundlePlain === true
      ? [{ name, value }]
      : [{ name, value, file: paths.bundle, key: `secrets.${key}` }];
  });
}

async function imagesOf(configs: readonly MachineConfig[], input: ConfigsInput, { readSchematic }: ImportTools) {
  const installers = configs.flatMap((config) =>
    config.facts?.booted === undefined ? (config.facts?.installer ?? effectiveConfigOf(config).installer ?? []) : [],
  );
  const found = await findSchematics(installers, { texts: input.schematicTexts ?? [], read: readSchematic });
  const schematics = new Map([...found.schematics, ...(input.schematics ?? [])]);
  const imageOf = (config: MachineConfig) =>
    importedImageKeys(machineImage(config, versionsOf(config).talos ?? FALLBACK_VERSIONS.talos), schematics);

  return { imageOf, schematics, notes: [...found.notes, ...pinnedNotes(configs.map(imageOf), schematics)] };
}

interface Rendering extends Pick<FileCheck, 'readFile'> {
  readonly bundle: SecretsBundle;
  readonly hasBundle: boolean;
  readonly variables: readonly SecretVariable[];
}

/** Drafts the file repeatedly, dropping any key that a patch would have to undo. This terminates, because each round drops at least one key. */
async function draftWithoutConflictingKeys(
  configs: readonly MachineConfig[],
  { asPatches, ...options }: DraftOptions & { readonly asPatches: readonly string[] },
  rendering: Rendering,
): Promise<ConfigsDraft> {
  const droppedKeys = new Set<string>();
  for (;;) {
    const made = draftFromConfigs(configs, {
      ...options,
      needsPatch: (node, key) => asPatches.includes(key) || droppedKeys.has(`${node} ${key}`),
    });
    const remainders = await remaindersOf(made, rendering);
    const before = droppedKeys.size;

    for (const [node, remainder] of remainders)
      for (const key of keysToDrop(remainder))
        droppedKeys.add(`${node} ${key === 'links' && droppedKeys.has(`${node} links`) ? 'vip' : key}`);

    if (droppedKeys.size > before) continue;

    const all = [...remainders].map(([node, remainder]) => {
      if (remainder instanceof IchorError) throw remainder;
      return [node, remainder] as const;
    });

    // Configs with kept patches were rendered by Ichor itself, from the user's own files.
    const isForeign = configs.every(({ kept }) => kept === undefined);
    return { ...made, draft: withPatches(made.draft, new Map(all), { isForeign }) };
  }
}

/** Returns the cluster file keys whose effect a patch would have to undo. After a render error, returns `links`, the only possible cause. */
function keysToDrop(remainder: readonly Change[] | IchorError): readonly string[] {
  if (remainder instanceof IchorError) return ['links'];
  const undone = remainder.filter(({ kind }) => kind === 'delete');
  // Ignore the control plane label and taint, which Talos adds itself.
  const own = undone.filter(({ path }) => !/^node(-role)?\.kubernetes\.io\//.test(path.at(-1) ?? ''));
  return (['links', ...OPTIONAL_KEYS] as const).filter((key) => own.some((change) => isControlledByKey(key, change)));
}

async function remaindersOf(
  { draft, configs, cards }: ConfigsDraft,
  { bundle, hasBundle, variables, readFile }: Rendering,
): Promise<ReadonlyMap<string, readonly Change[] | IchorError>> {
  const text = specText(factorOutSharedValues(draft));
  const { understood: cluster, findings } = await loadCluster({
    path: CLUSTER_FILE,
    readFile: (file) => (file === CLUSTER_FILE ? text : readFile?.(file)),
  });
  if (cluster === undefined) {
    const errors = findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
    throw new IchorError('invalid-input', `these configs cannot be converted to a cluster file: ${errors.join('; ')}`);
  }

  const render = createFormRenderer({ cluster, bundle, features: [resolvedVariables(variables)] });
  return new Map(
    cluster.nodes.map((node): [string, readonly Change[] | IchorError] => {
      const original = configs.get(node.name)?.documents ?? [];
      try {
        return [
          node.name,
          remainingChanges({ rendered: render(node, original), original, card: cards.get(node.name), hasBundle }),
        ];
      } catch (reason) {
        if (reason instanceof IchorError) return [node.name, reason];
        throw reason;
      }
    }),
  );
}

function differencesOf(
  cluster: Cluster,
  configs: ConfigsDraft['configs'],
  { bundle, hasBundle, variables }: Rendering,
) {
  const render = createFormRenderer({ cluster, bundle, features: [resolvedVariables(variables)] });
  return cluster.nodes
    .flatMap((node) => {
      const original = configs.get(node.name)?.documents ?? [];
      return configDifferences(node.name, original, render(node, original));
    })
    .filter((difference) => hasBundle || !FROM_BUNDLE.has(difference));
}

/** Whether a patch would still change the config. */
function patchChangesConfig(config: MachineConfig | undefined, patch: string): boolean {
  try {
    const { documents = [] } = config ?? {};
    const patched = applyPatches(documents, [patch], ANY_RELEASE).documents;
    // Ignore duplicate list entries, which appear when a patch is applied twice.
    return configDifferences('', documents, patched).some(({ was, is }) => !isRepeated(was, is));
  } catch (reason) {
    if (reason instanceof IchorError) return true;
    throw reason;
  }
}

function isRepeated(was: string | undefined, is: string | undefined): boolean {
  const [before, after]: readonly unknown[] = [was, is].map((text) => JSON.parse(text ?? 'null'));
  if (!Array.isArray(before) || !Array.isArray(after)) return false;
  const known = new Set(before.map((item) => JSON.stringify(item)));
  return after.every((item) => known.has(JSON.stringify(item)));
}
