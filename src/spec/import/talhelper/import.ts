/** Converts a talhelper project to a cluster file. Each talhelper key becomes the equivalent key, or a patch if there is no equivalent. */
import { IchorError } from '../../../base/errors.ts';
import { plural } from '../../../base/plural.ts';
import { minorOf } from '../../../catalog/version.ts';
import { hasKubernetesDocuments, parseContract, usesUkiCommandLine } from '../../../talos/contract.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import { DNS_NAME } from '../../ip.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import { manualStepNotes } from '../advice.ts';
import { configDifferences } from '../differences.ts';
import type { DraftNode, DraftPatch, SpecDraft } from '../draft.ts';
import { endpointNotes } from '../endpoint-key.ts';
import { factorOutSharedValues, type FactoredSpec } from '../factored.ts';
import type { ImportedImageKeys, MachineImage } from '../machine-image.ts';
import type { ImportNote } from '../note.ts';
import { asText, plainDocuments } from '../plain-yaml.ts';
import type { Remark } from '../remarks.ts';
import {
  exposedSecretNotes,
  containsVariableValue,
  variableNotes,
  withReferences,
  type SecretVariable,
} from '../secret-variables.ts';
import { sharedSubnet, withoutPrefix } from '../subnet.ts';
import { specText } from '../write-spec.ts';
import { withoutUnsetKeys } from './devices.ts';
import { encryptionPatches, encryptionVariable } from './early-documents.ts';
import { imageDraft, type ImageDraft, type InstallerOf } from './image.ts';
import { installerImage } from './installer.ts';
import { networkDraft, patchYaml } from './links.ts';
import { withSentLiterals } from './literals.ts';
import { evaluatedPatches, isTemplate, renderAsTalhelper, repeatedKernelArgs } from './made.ts';
import { nodeSettings } from './node.ts';
import { nodeNotes } from './notes.ts';
import { withoutOverruledKeys } from './overruled-keys.ts';
import type { PatchSource } from './patch-reader.ts';
import { requiredText, type Project, type ProjectNode } from './project.ts';
import { clusterRemarks, nodeRemarks } from './subjects.ts';
import { withoutInstaller } from './without-installer.ts';
import { clusterPatches, clusterValues, withIssuer } from './cluster.ts';
import { identifyingMacs, withIdentity } from '../identity.ts';
import { withoutKubeSpanDocument } from '../cluster-keys.ts';

export interface ImportTools {
  /** The secrets for trial renders. Any bundle will do, because the patch order does not depend on secrets. */
  readonly bundle: SecretsBundle;
  /** Computes the installer for a requested image. */
  readonly installerOf: InstallerOf;
  /** Returns the cluster file's image keys for an installer that talhelper did not compute itself. */
  readonly imageOf: (machine: MachineImage) => ImportedImageKeys;
  /** Converts a path in talconfig.yaml to the path to write in the cluster file. */
  readonly relocated: (path: string) => string;
}

export interface ImportedNode {
  /** The node's name in the cluster file. */
  readonly name: string;
  readonly source: ProjectNode;
}

export interface TalhelperImport {
  readonly text: string;
  /** What `text` was written from. */
  readonly spec: FactoredSpec;
  readonly nodes: readonly ImportedNode[];
  /** The variables that the patches refer to, with their values. */
  readonly variables: readonly SecretVariable[];
  readonly notes: readonly ImportNote[];
  /** The paths of the files that the cluster file refers to. */
  readonly files: readonly string[];
}

export function importTalhelper(project: Project, tools: ImportTools): TalhelperImport {
  const nodes = expandedNodes(project);
  const vip = sharedVip(project, nodes);
  const leading = leadingPatches(project, tools.bundle);
  const last = project.patches.flatMap((patch, index) => (leading.includes(patch) ? [] : [index]));
  const [first = project.talos, ...others] = installersOf(project, tools.bundle).map((installer) =>
    installedTalosVersion(project, installer),
  );
  const talos = others.every((other) => other === first) ? first : project.talos;
  const drafts = nodeDrafts({ project, tools, vip, last, talos }, nodes);
  const subnet = sharedSubnet(drafts);
  const secrets = [...project.variables.secret, ...encryptionKey(project, tools.bundle)].map((one) => ({
    ...one,
    ...(one.file !== undefined && { file: tools.relocated(one.file) }),
  }));
  const keys = clusterValues(project, { nodes, vip, subnet, bundle: tools.bundle, relocated: tools.relocated });
  const complete = drafts.map((node) => withIssuer(node, project, { ...keys, talos }));
  const plain: SpecDraft = {
    header: headerLines(project, drafts.length),
    values: { ...keys, talos },
    nodes: subnet === undefined ? complete : complete.map((node) => withoutPrefix(node, subnet)),
    patches: [...clusterPatches(project, keys['endpoint']), ...draftPatches(leading, tools)],
    remarks: clusterRemarks(project),
    comments: {
      secrets:
        project.secrets === undefined
          ? 'not found next to talconfig.yaml: `ichor apply` creates it'
          : "reuses talhelper's secrets file",
    },
  };
  const sources = nodes.map(({ source }) => source);
  const agreeing = withoutOverruledKeys(plain, { project, sources, bundle: tools.bundle });
  const { draft, variables } = withReferences(withSentLiterals(agreeing, project, tools.bundle), {
    ...project.variables,
    secret: secrets,
  });
  const patches = [draft.patches, ...draft.nodes.flatMap((node) => [node.sharedPatches, node.patches])].flat();
  const spec = factorOutSharedValues(draft);
  const text = specText(spec);

  return {
    text,
    spec,
    nodes: nodes.map(({ name, source }) => ({ name, source })),
    variables,
    notes: [
      ...remainingNotes(project, secrets, text),
      ...exposedSecretNotes(
        text,
        secrets.filter(({ isOwn }) => isOwn === true),
      ),
      ...nodeNotes(project, nodes),
      ...versionNotes(project, tools.bundle),
      ...endpointNotes(requiredText(project.values, 'endpoint', project.file), keys['endpoint']),
      ...variableNotes(variables),
      ...manualStepNotes(draft, spec),
    ],
    files: [...new Set(patches.flatMap(({ reference }) => (reference === undefined ? [] : [reference.slice(1)])))],
  };
}

function headerLines({ file }: Project, nodes: number): readonly string[] {
  return [
    `Imported from ${file} of talhelper. ${plural(nodes, 'One node', `${nodes} nodes`)}; \`ichor check\` says what to fix,`,
    '`ichor render` shows the machine configs.',
  ];
}

/** The variable for the secretbox key. Empty unless the project has a secrets file and uses the Talos 1.14 documents. */
function encryptionKey(
  { talos, secrets, hasEncryptedSecrets }: Project,
  bundle: SecretsBundle,
): readonly SecretVariable[] {
  const value = bundle.secrets.secretboxencryptionsecret;
  if (secrets === undefined || value === undefined || !hasKubernetesDocuments(parseContract(talos))) return [];
  return [encryptionVariable(value, hasEncryptedSecrets ? secrets : undefined)];
}

export interface NamedNode extends ImportedNode {
  readonly address: string;
}

/** An entry with several addresses becomes one node per address. */
function expandedNodes(project: Project): readonly NamedNode[] {
  return project.nodes.flatMap((source) => {
    const base = source.hostname.toLowerCase();
    return source.addresses.map((address, index) => ({
      name: source.addresses.length === 1 ? base : `${base}-${index + 1}`,
      address,
      source,
    }));
  });
}

/** The VIP, if all control planes have the same VIP on their primary link. */
function sharedVip(project: Project, nodes: readonly NamedNode[]): string | undefined {
  const vips = nodes
    .filter(({ source }) => source.isControlPlane)
    .map(({ source, address }) => networkDraft(project, source, address).vip);
  return vips.length > 0 && vips.every((vip) => vip !== undefined && vip === vips[0]) ? vips[0] : undefined;
}

/**
 * Returns the cluster patches that can run before group and node patches without changing the result. Ichor applies cluster patches first, and
 * talhelper last.
 */
function leadingPatches(project: Project, bundle: SecretsBundle): readonly PatchSource[] {
  const commutes = (first: readonly PatchSource[]): boolean =>
    project.nodes.every((node) => {
      try {
        const last = renderAsTalhelper(project, node, bundle);
        const early = renderAsTalhelper(project, node, bundle, { first });
        return configDifferences('', last, early).every(({ isSameMeaning }) => isSameMeaning);
      } catch (reason) {
        if (reason instanceof IchorError) return false;
        throw reason;
      }
    });

  // Templates are excluded, because they evaluate differently on each node.
  const plain = project.patches.filter(({ text }) => !isTemplate(text));
  if (plain.length === 0 || commutes(plain)) return plain;

  const some = plain.filter((patch) => commutes([patch]));
  return commutes(some) ? some : [];
}

interface DraftContext {
  readonly project: Project;
  readonly tools: ImportTools;
  readonly vip: string | undefined;
  /** The cluster file's Talos version. */
  readonly talos: string;
  /** Indices of the cluster patches that must be applied last. */
  readonly last: readonly number[];
}

function nodeDrafts(context: DraftContext, nodes: readonly NamedNode[]): readonly DraftNode[] {
  const { project, tools } = context;
  const configs = nodes.map(({ source, address }) => ({
    address,
    documents: renderAsTalhelper(project, source, tools.bundle),
  }));
  const macs = identifyingMacs(configs, project.variables.secret);

  return nodes.map((node, index) => withIdentity(nodeDraft(context, node), macs[index]));
}

function nodeDraft({ project, tools, vip, last, talos }: DraftContext, node: NamedNode): DraftNode {
  const { node: source, last: evaluated } = evaluatedPatches(project, node.source, tools.bundle);
  const network = networkDraft(project, source, node.address, vip);
  const settings = nodeSettings(project, source, tools.bundle);
  const installer = finalInstaller(project, node.source, tools.bundle);
  const own = installedTalosVersion(project, installer);
  const image = imageDraft({ ...project, talos: own }, source, {
    installer,
    installerOf: tools.installerOf,
    imageOf: tools.imageOf,
  });
  const final = draftPatches(
    evaluated.filter((_, index) => last.includes(index)),
    tools,
  );
  const isClassFinal = project.nodes.every(
    ({ isControlPlane, patches }) => isControlPlane !== source.isControlPlane || patches.length === 0,
  );
  const manifests = source.extraManifests.map((patch) => draftPatch(patch, tools));
  const values = withoutUnsetKeys({
    talos: own === talos ? undefined : own,
    ...network.values,
    ...(DNS_NAME.test(node.address) && { dnsName: node.address }),
    ...settings.values,
    ...image,
  });

  return {
    name: node.name,
    role: source.isControlPlane ? 'controlplane' : 'worker',
    values,
    remarks: [...nodeRemarks(project, node.source, values), ...installerRemarks(project, node.source, tools)],
    sharedPatches: [
      ...(source.isControlPlane && encryptionKey(project, tools.bundle).length > 0 ? encryptionPatches() : []),
      ...withoutKubeSpanDocument({ documents: renderAsTalhelper(project, source, tools.bundle) }, project.talos),
      ...settings.patches,
      ...grubArguments(project, source, image),
      ...draftPatches(source.groupPatches, tools),
      ...(isClassFinal ? final : []),
    ],
    patches: [...network.patches, ...draftPatches(source.patches, tools), ...(isClassFinal ? [] : final), ...manifests],
  };
}

/**
 * Up to Talos 1.11, a GRUB machine gets its kernel arguments only from the config. An image given by schematic id does not list them, so add a
 * patch.
 */
function grubArguments(project: Project, node: ProjectNode, { image }: ImageDraft): readonly DraftPatch[] {
  const args = repeatedKernelArgs(node);
  const hasImageArguments = image !== undefined && 'kernelArgs' in image;
  if (args === undefined || hasImageArguments || usesUkiCommandLine(parseContract(project.talos))) return [];
  return [{ text: patchYaml({ machine: { install: { extraKernelArgs: args } } }) }];
}

/** The final installer image of each node. */
export function installersOf(project: Project, bundle: SecretsBundle): readonly string[] {
  return project.nodes.map((node) => finalInstaller(project, node, bundle));
}

/**
 * A node runs its installer's version, even if `talosVersion` was raised since. A different minor is ignored, because it would change the
 * config format.
 */
function installedTalosVersion(project: Project, installer: string): string {
  const tag = /:(v\d+\.\d+\.\d+)$/.exec(installer)?.[1];
  return tag !== undefined && minorOf(tag) === minorOf(project.talos) ? tag : project.talos;
}

function versionNotes(project: Project, bundle: SecretsBundle): readonly ImportNote[] {
  const tags = new Set(installersOf(project, bundle).flatMap((installer) => /:v\d+\.\d+\.\d+$/.exec(installer) ?? []));
  return [...tags]
    .filter((tag) => tag !== `:${project.talos}`)
    .map((tag) => ({
      kind: 'check',
      place: `${project.file}: talosVersion`,
      what: `${project.talos}, but a patch installs ${tag.slice(1)}`,
      reason: `the cluster file has ${installedTalosVersion(project, tag)} for these nodes; \`ichor status\` shows what they run`,
    }));
}

/** The installer that the finished config has, set by talhelper itself or by the last patch that sets one. */
function finalInstaller(project: Project, node: ProjectNode, bundle: SecretsBundle): string {
  const legacy = renderAsTalhelper(project, node, bundle).find(({ kind }) => kind === undefined)?.value;
  return asText(valueAt(legacy, 'machine', 'install', 'image')) ?? installerImage(project, node);
}

/** A patch that only set the installer is left out: its comments are moved to the image. */
function installerRemarks(project: Project, node: ProjectNode, tools: ImportTools): readonly Remark[] {
  return [...node.groupPatches, ...node.patches, ...project.patches]
    .filter((patch) => withoutInstaller(draftPatch(patch, tools)) === undefined)
    .flatMap(({ remarks = [] }) => remarks.map((remark) => ({ ...remark, path: ['image'] })));
}

function draftPatches(patches: readonly PatchSource[], tools: ImportTools): readonly DraftPatch[] {
  return patches.flatMap((patch) => withoutInstaller(draftPatch(patch, tools)) ?? []);
}

function draftPatch(source: PatchSource, tools: ImportTools): DraftPatch {
  const { text, referring, reference, asWritten, remarks, isForeign } = source;
  const patch = {
    text: referring ?? text,
    hasOwnVariables: referring === undefined ? undefined : true,
    remarks,
    isForeign: isForeign === true ? isForeign : undefined,
  };
  if (needsSplitting(text)) return patch;
  if (asWritten !== undefined)
    return { ...patch, asWritten: { ...asWritten, reference: `@${tools.relocated(asWritten.reference.slice(1))}` } };

  return { ...patch, reference: reference === undefined ? undefined : `@${tools.relocated(reference.slice(1))}` };
}

/** Talos before 1.14 allows one v1alpha1 document per patch. talhelper's newer library allowed several, so such a patch is split. */
function needsSplitting(text: string): boolean {
  if (text.includes('{{') || !/^---/m.test(text)) return false;
  return plainDocuments(text).filter((part) => isRecord(part) && part['kind'] === undefined).length > 1;
}

/** The project's notes, except notes about secrets that have become references. */
function remainingNotes(project: Project, secrets: readonly SecretVariable[], text: string): readonly ImportNote[] {
  const inTheClear = new Set(
    secrets.filter((one) => one.file !== undefined && containsVariableValue(text, one)).map(({ name }) => name),
  );
  return project.notes.filter(
    ({ kind, variable }) => kind !== 'secret' || variable === undefined || inTheClear.has(variable),
  );
}
