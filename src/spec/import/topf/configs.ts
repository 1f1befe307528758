/** Reproduces the machine configs that topf generates. Each config comes with the patches to keep in the cluster file for that node. */
import { IchorError } from '../../../base/errors.ts';
import { tagOf } from '../../../catalog/version.ts';
import { hasKubernetesDocuments, parseContract } from '../../../talos/contract.ts';
import type { Document } from '../../../talos/documents-text.ts';
import { documentsFor } from '../../../talos/generate/generate.ts';
import { applyPatches } from '../../../talos/patch/patch.ts';
import { isSchematicId, schematicId, VANILLA_SCHEMATIC_ID } from '../../../talos/schematic/schematic.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { isRecord, listAt } from '../../patch-facts.ts';
import type { DraftPatch } from '../draft.ts';
import { FALLBACK_VERSIONS } from '../from-configs.ts';
import { configOf, type MachineConfig } from '../machine-configs.ts';
import { setsKey, type Key } from '../settings.ts';
import { patchYaml } from '../talhelper/links.ts';
import {
  evaluatedPatch,
  isTemplate,
  keptPatch,
  runTopfTemplate,
  type EvaluatedPatch,
  type TemplateInput,
  type TopfFile,
} from './patches.ts';
import { foldersOf, installerOf, type TopfNode, type TopfProject } from './project.ts';
import type { TopfSecrets } from './secrets.ts';
import { nodeNameOf } from '../node-name.ts';
import type { ImportNote } from '../note.ts';
import { templateParts, type Inputs, type Placeholder, type TemplateParts } from './template-parts.ts';
import { versionsOf } from '../config-keys.ts';
import { templateData } from './template-data.ts';

export interface TopfSource {
  readonly project: TopfProject;
  /** The encrypted content of topf.yaml, if the file is encrypted. */
  readonly encrypted: unknown;
  /** Patch files by folder, in the order they are applied. */
  readonly patches: ReadonlyMap<string, readonly TopfFile[]>;
  /** Schematic files by their `@file` reference. */
  readonly schematics: ReadonlyMap<string, TopfFile>;
  readonly bundle: SecretsBundle;
  readonly env: TemplateInput['env'];
  readonly secrets: TopfSecrets;
}

export interface TopfConfigs {
  readonly configs: readonly MachineConfig[];
  readonly schematicTexts: readonly string[];
  readonly notes: readonly ImportNote[];
}

export function topfConfigs(source: TopfSource): TopfConfigs {
  const nodeConfigs = source.project.nodes.map((node, index) =>
    nodeConfig(source, node, listAt(source.encrypted, 'nodes')[index]),
  );
  return {
    configs: nodeConfigs.map(({ config }) => config),
    schematicTexts: nodeConfigs.flatMap(({ schematic }) => schematic ?? []),
    notes: [
      ...new Map(nodeConfigs.flatMap(({ notes }) => notes).map((note) => [note.place + note.what, note])).values(),
    ],
  };
}

function nodeConfig(
  source: TopfSource,
  node: TopfNode,
  encrypted: unknown,
): { readonly config: MachineConfig; readonly schematic?: string; readonly notes: readonly ImportNote[] } {
  const { project } = source;
  const talos = tagOf(project.talosVersion ?? FALLBACK_VERSIONS.talos);
  const { host, ip: address, role, data } = node;
  const inputs = {
    node: host,
    address,
    role,
    data,
    talos: project.talosVersion ?? talos,
    kubernetes: project.kubernetesVersion,
  };
  const inputFor = (given: Inputs): TemplateInput => templateInput(source, { node, encrypted }, given);
  const { id, text } = schematicOf(source, node, inputFor({ ...inputs, schematic: '' }));
  const real = { ...inputs, schematic: id };
  const input = inputFor(real);
  const folders = foldersOf(node).map((folder) => ({
    folder,
    patches: (source.patches.get(folder) ?? []).map((file) => evaluatedPatch(file, input)),
  }));
  const documents = generatePatchedConfig(source, node, {
    talos: tagOf(node.talosVersion ?? talos),
    installer: installerOf(project, node, { schematic: id, talos }),
    patches: folders.flatMap(({ patches }) => patches),
  });
  const [config] = configOf(
    node.host,
    documents.map(({ value }) => value),
    node.ip ?? node.host,
  );
  if (config === undefined)
    throw new IchorError('invalid-input', `the patches of ${node.host} do not produce a complete machine config`);

  // Without `talosVersion`, a patch may name the version in its installer.
  const facts = {
    name: node.host,
    talos: tagOf(node.talosVersion ?? project.talosVersion ?? versionsOf(config).talos ?? talos),
  };
  const placeholders: readonly Placeholder[] = [
    'kubernetes',
    ...(facts.talos === talos ? (['talos'] as const) : []),
    ...(nodeNameOf(config.hostname ?? host, config.role) === host ? (['node'] as const) : []),
    ...(address === undefined ? [] : (['address'] as const)),
  ];
  const { kept, notes } = patchesToKeep(project, node, folders, (file, keys) =>
    templateParts((given) => keptPatch(evaluatedPatch(file, inputFor(given)), keys)?.text ?? '', real, placeholders),
  );

  return { config: { ...config, facts, kept }, notes, schematic: text };
}

function templateInput(
  source: TopfSource,
  { node, encrypted }: { readonly node: TopfNode; readonly encrypted: unknown },
  { node: host, address: ip, role, data, talos, kubernetes, schematic }: Inputs,
): TemplateInput {
  const { project, env } = source;
  // A trial run with made-up data uses a copy of the secrets, so that its variables do not use up the names of real variables.
  const secrets = data === node.data ? source.secrets : source.secrets.copy();
  const common = secrets.split(project.data, recordOf(source.encrypted)['data'], []);
  const own = secrets.split(data, recordOf(encrypted)['data'], [node.host]);
  const versions = { kubernetesVersion: kubernetes, talosVersion: project.talosVersion && talos };
  const nodesOn = (name: 'open' | 'marked'): readonly TopfNode[] =>
    project.nodes.map((other, index) => {
      const stored = recordOf(listAt(source.encrypted, 'nodes')[index])['data'];

      return { ...other, data: recordOf(secrets.split(other.data, stored, [other.host])[name]) };
    });
  const side = (name: 'open' | 'marked'): unknown =>
    templateData(
      { ...project, ...versions, data: recordOf(common[name]) },
      { ...node, host, ip, role, data: recordOf(own[name]) },
      { schematic, talos: tagOf(node.talosVersion ?? talos), nodes: () => nodesOn(name) },
    );

  return { data: { open: side('open'), marked: side('marked') }, env, secrets };
}

function recordOf(value: unknown): Record<string, unknown> {
  return isRecord(value) ? { ...value } : {};
}

function schematicOf(
  { project, schematics }: TopfSource,
  node: TopfNode,
  input: TemplateInput,
): { readonly id: string; readonly text?: string } {
  const written = node.schematicId ?? project.schematicId ?? VANILLA_SCHEMATIC_ID;
  const file = schematics.get(written);
  if (file === undefined) {
    if (isSchematicId(written)) return { id: written };
    throw new IchorError('invalid-input', `the schematicId of ${node.host} is neither an id nor an @file`);
  }

  const text = isTemplate(file) ? runTopfTemplate(file, input, 'open').text : file.text;
  return { id: schematicId(text).id, text };
}

interface GenerationInput {
  readonly talos: string;
  readonly installer: string;
  readonly patches: readonly EvaluatedPatch[];
}

/** Generates a default Talos config, sets the installer, and then applies each patch document separately. */
function generatePatchedConfig(
  { project, bundle }: TopfSource,
  node: TopfNode,
  { talos, installer, patches }: GenerationInput,
): readonly Document[] {
  const input = {
    clusterName: project.clusterName,
    endpoint: project.clusterEndpoint,
    bundle,
    talos,
    kubernetes: project.kubernetesVersion,
  };
  const image = hasKubernetesDocuments(parseContract(talos))
    ? { apiVersion: 'v1alpha1', kind: 'UnattendedInstallConfig', installer: { image: installer } }
    : { machine: { install: { image: installer } } };
  let documents = applyPatches(
    documentsFor(input, node.role === 'worker' ? 'worker' : 'controlplane'),
    [patchYaml(image)],
    talos,
  ).documents;

  for (const { file, documents: parts } of patches) {
    try {
      documents = applyPatches(documents, parts.filter(isRecord).map(patchYaml), talos).documents;
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;
      throw new IchorError(
        'invalid-input',
        `${file.name} does not fit the config of ${node.host} (Talos ${talos}): ${reason.message}`,
        { cause: reason },
      );
    }
  }

  return documents;
}

/** Machine-specific settings, which a new node should set with these keys. */
const OWN_KEYS: readonly Key[] = ['links', 'hostname', 'install'];

function patchesToKeep(
  project: TopfProject,
  node: TopfNode,
  folders: readonly { readonly folder: string; readonly patches: readonly EvaluatedPatch[] }[],
  partsOf: (file: TopfFile, keys: readonly Key[]) => TemplateParts,
): { readonly kept: NonNullable<MachineConfig['kept']>; readonly notes: readonly ImportNote[] } {
  const files = folders
    .flatMap(({ patches }) => patches)
    .filter(({ file }) => !isTemplate(file))
    .flatMap((patch) => keptPatch(patch, []) ?? []);
  const keys = OWN_KEYS.filter((key) => !setsKey(files, key));
  const isAlone = project.nodes.filter(({ role }) => role === node.role).length === 1;
  const notes: ImportNote[] = [];
  const kept = folders.map(({ folder, patches }) =>
    patches.flatMap((patch): readonly DraftPatch[] => {
      const draft = keptPatch(patch, keys);
      if (draft === undefined) return [];

      const whole: TemplateParts = { parts: [{ scope: 'cluster', text: draft.text }], frozen: [] };
      const { parts, frozen } = isTemplate(patch.file) ? partsOf(patch.file, keys) : whole;
      const readsNodes = isTemplate(patch.file) && /\.Nodes\b/.test(patch.file.text);
      notes.push(...[...frozen, ...(readsNodes ? ['nodes'] : [])].map((key) => frozenNote(patch.file, key)));

      return parts.map(({ scope, text }, index) => {
        const part = { ...draft, text, ...(index > 0 && { remarks: [] }) };
        if (folder.includes('/')) return { ...part, reach: 'these' };
        const reach =
          isAlone && scope === 'node' ? 'these' : folder === 'all' && scope === 'cluster' ? 'any-role' : undefined;
        return { ...part, sharedFile: patch.file.name, ...(reach !== undefined && { reach }) };
      });
    }),
  );

  return { kept: { shared: kept.slice(0, 2).flat(), own: kept.slice(2).flat() }, notes };
}

function frozenNote({ name }: TopfFile, key: string): ImportNote {
  return {
    kind: 'check',
    place: name,
    what: `values computed from \`${key}\``,
    reason: `the cluster file contains only the current result. Edit that patch when you change \`${key}\``,
  };
}
