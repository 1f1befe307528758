/**
 * Reads machine configs from `talosctl gen config` folders, per-node files and `talosctl get machineconfig -o yaml` output. Every document is
 * kept. Patch files are recognised by their content.
 */
import { IchorError } from '../../base/errors.ts';
import { documentOf } from '../../talos/documents-text.ts';
import type { Document, PlainObject, PlainValue } from '../../talos/documents-text.ts';
import { isRecord, valueAt } from '../patch-facts.ts';
import type { DraftPatch } from './draft.ts';
import { asText, plainDocuments, refuseLostValues } from './plain-yaml.ts';
import type { PlainMap } from './plain-yaml.ts';

export interface ConfigFile {
  /** The file name, without its folder. */
  readonly file: string;
  readonly text: string;
}

export interface MachineConfig {
  readonly file: string;
  /** Takes the place of the file's name in naming the node, since machines may share a file. */
  readonly alias?: string;
  readonly role: 'controlplane' | 'worker';
  /** The hostname that the config sets, if any. */
  readonly hostname?: string;
  /** The node that a resource was read from, or the address that the file is named after. */
  readonly address?: string;
  readonly documents: readonly Document[];
  readonly facts?: MachineFacts;
  /** Imported patches that stay unchanged in the cluster file. They are already applied to `documents`. */
  readonly kept?: KeptPatches;
}

/** Facts about a machine from the node itself, a boot server or a state file. They take precedence over its config. */
export interface MachineFacts {
  /** The machine's name, used if its config has no hostname. */
  readonly name?: string;
  readonly talos?: string;
  readonly kubernetes?: string;
  /** The installer of the running image, if it differs from the config's. */
  readonly installer?: string;
  readonly platform?: string;
  readonly arch?: string;
  readonly secureboot?: boolean;
  /** The MAC of the card with the machine's address comes first. */
  readonly macs?: readonly string[];
  /** True if more than one network card is connected. */
  readonly hasSeveralCards?: boolean;
  readonly uuid?: string;
  readonly serial?: string;
  /** The prefix length of the machine's address. */
  readonly prefix?: number;
  readonly gateway?: string;
  /** The install disk, in the format of the cluster file's `install.disk`. */
  readonly installDisk?: string | PlainMap;
  /** The image that the machine booted. */
  readonly booted?: BootedFacts;
  /** Kernel arguments of the installed system that are in neither the config nor the schematic. */
  readonly kernelArgs?: readonly string[];
  /** Extra cluster file keys for the node, such as `boot` and `proxmox`. */
  readonly values?: PlainMap;
}

export interface BootedFacts {
  /** The image's schematic. Absent if the image was not built by an Image Factory. */
  readonly schematic?: string;
  readonly extensions: readonly string[];
  readonly commandLine: readonly string[];
}

/** Patches kept from the old project, in the order they are applied. */
export interface KeptPatches {
  /** The patches for all nodes, followed by those for the role. */
  readonly shared: readonly DraftPatch[];
  readonly own: readonly DraftPatch[];
}

export interface ClassifiedFiles {
  readonly configs: readonly MachineConfig[];
  /** Files that contain partial configs. */
  readonly patches: readonly ConfigFile[];
  readonly others: readonly string[];
  /** Files that are not valid YAML, such as templates. */
  readonly unreadable: readonly { readonly file: string; readonly why: string }[];
}

export function classifyFiles(files: readonly ConfigFile[]): ClassifiedFiles {
  const configs: MachineConfig[] = [];
  const patches: ConfigFile[] = [];
  const others: string[] = [];
  const unreadable: ClassifiedFiles['unreadable'][number][] = [];

  for (const file of files) {
    try {
      refuseLostValues(file.text, file.file);
      const found = configsIn(file);
      configs.push(...found);
      if (found.length > 0) continue;
      if (isPatch(file.text)) patches.push(file);
      else others.push(file.file);
    } catch (reason) {
      if (!(reason instanceof IchorError)) throw reason;
      const line = reason.where === undefined ? '' : `line ${reason.where.line}: `;
      unreadable.push({ file: file.file, why: `${line}${reason.message}` });
    }
  }

  return { configs, patches, others, unreadable };
}

/** A file may hold one config, or a stream of resources of several nodes. */
export function configsIn({ file, text }: ConfigFile): readonly MachineConfig[] {
  const documents = recordsIn(text);
  const resources = documents.filter(isResource);
  if (resources.length === 0)
    return configOf(file, documents, /(?:^|[^\d.])((?:\d{1,3}\.){3}\d{1,3})\.ya?ml$/.exec(file)?.[1]);

  const seen = new Set<string>();
  return resources.flatMap((resource) => {
    const address = asText(resource['node']);
    // Keep one resource per node: `persistent` duplicates the running `v1alpha1` config.
    if (seen.has(address ?? '')) return [];

    seen.add(address ?? '');
    const { spec } = resource;
    const inner = typeof spec === 'string' ? recordsIn(spec) : isRecord(spec) ? [spec] : [];
    return configOf(file, inner, address);
  });
}

function recordsIn(text: string): readonly PlainMap[] {
  return plainDocuments(text).filter(isRecord);
}

function isResource(document: PlainMap): boolean {
  return (
    String(valueAt(document, 'metadata', 'type') ?? '').startsWith('MachineConfigs.config.talos.dev') &&
    document['spec'] !== undefined
  );
}

export function configOf(
  file: string,
  documents: readonly PlainMap[],
  address: string | undefined,
): readonly MachineConfig[] {
  const type = documents.map((document) => valueAt(document, 'machine', 'type')).find((value) => value !== undefined);
  // A patch may also set the machine type, but only a complete config has the endpoint as well.
  const hasEndpoint = documents.some(
    (document) =>
      document['kind'] === 'KubeClusterConfig' ||
      valueAt(document, 'cluster', 'controlPlane', 'endpoint') !== undefined,
  );
  if (type === undefined || !hasEndpoint) return [];

  const hostname = documents
    .map((document) =>
      asText(
        document['kind'] === 'HostnameConfig'
          ? document['hostname']
          : valueAt(document, 'machine', 'network', 'hostname'),
      ),
    )
    .find((name) => name !== undefined && name !== '');

  return [
    {
      file,
      role: type === 'worker' || type === 'join' ? 'worker' : 'controlplane',
      hostname,
      address,
      documents: documents.map((document) => documentOf(plainObject(document))),
    },
  ];
}

function isPatch(text: string): boolean {
  return plainDocuments(text).some(
    (document) =>
      (isRecord(document) && ('machine' in document || 'cluster' in document || 'kind' in document)) ||
      isJsonPatch(document),
  );
}

function isJsonPatch(document: unknown): boolean {
  return (
    Array.isArray(document) &&
    document.length > 0 &&
    document.every((item) => isRecord(item) && 'op' in item && 'path' in item)
  );
}

export function plainObject(map: PlainMap): PlainObject {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, plainValue(value)]));
}

function plainValue(value: unknown): PlainValue {
  if (Array.isArray(value)) return value.map(plainValue);
  if (isRecord(value)) return plainObject(value);
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean' || typeof value === 'bigint')
    return value;
  return null;
}
