/** Computes talhelper's installer image: `talosImageURL` plus the version tag, or the Image Factory installer for the node's schematic. */
import { schematicId } from '../../../talos/schematic/schematic.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import { asText } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import type { Project, ProjectNode } from './project.ts';

export function installerImage(project: Project, node: ProjectNode): string {
  const own = asText(node.values['talosImageURL']) ?? '';
  if (own !== '') return `${own}:${project.talos}`;

  const factory = factoryOf(project);
  const { mode, secureboot } = machineSpecOf(node);
  const data: Readonly<Record<string, string | boolean>> = {
    RegistryURL: asText(factory['registryURL']) ?? 'factory.talos.dev',
    ID: schematicId(JSON.stringify(schematicOf(node))).id,
    Version: project.talos,
    Mode: mode,
    Secureboot: secureboot,
  };
  const template = asText(factory['installerURLTmpl']);
  if (template === undefined)
    return `${data['RegistryURL']}/${mode}-installer${secureboot ? '-secureboot' : ''}/${data['ID']}:${project.talos}`;

  return template
    .replaceAll(/\{\{-?\s*if\s+\.(\w+)\s*-?\}\}(.*?)\{\{-?\s*end\s*-?\}\}/g, (_, name: string, body: string) =>
      data[name] === true ? body : '',
    )
    .replaceAll(/\{\{-?\s*\.(\w+)\s*-?\}\}/g, (_, name: string) => String(data[name] ?? ''));
}

export interface MachineSpec {
  readonly mode: string;
  readonly arch: string;
  readonly secureboot: boolean;
  readonly written: PlainMap;
}

export function machineSpecOf(node: ProjectNode): MachineSpec {
  const written = isRecord(node.values['machineSpec']) ? node.values['machineSpec'] : {};
  return {
    mode: asText(written['mode']) ?? 'metal',
    arch: asText(written['arch']) ?? 'amd64',
    secureboot: written['secureboot'] === true,
    written,
  };
}

export function factoryOf(project: Project): PlainMap {
  const { imageFactory } = project.values;
  return isRecord(imageFactory) ? imageFactory : {};
}

/** Reads the node's schematic, dropping unknown keys as talhelper does. */
export function schematicOf(node: ProjectNode): PlainMap {
  return schematicFrom(node.values['schematic']);
}

/** The node's `boot` key, from `machineSpec.bootMethod` and the separate schematic for boot media. */
export function importedBoot(node: ProjectNode): PlainMap | undefined {
  const method = BOOT_METHODS[asText(machineSpecOf(node).written['bootMethod']) ?? ''];
  const own = node.values['imageSchematic'];
  const isMedia = isRecord(own) && (method ?? 'iso') === 'iso';
  if (!isMedia) return method === undefined ? undefined : { primary: method };
  return { primary: 'iso', media: { schematic: schematicId(JSON.stringify(schematicFrom(own))).id } };
}

const BOOT_METHODS: Readonly<Record<string, string>> = { iso: 'iso', pxe: 'pxe', 'disk-image': 'disk' };

function schematicFrom(schematic: unknown): PlainMap {
  const customization = pickKeys(valueAt(schematic, 'customization'), CUSTOMIZATION_KEYS);
  const overlay = pickKeys(valueAt(schematic, 'overlay'), ['image', 'name', 'options']);
  return { ...(Object.keys(overlay).length > 0 && { overlay }), customization };
}

const CUSTOMIZATION_KEYS = [
  'extraKernelArgs',
  'meta',
  'systemExtensions',
  'secureboot',
  'bootloader',
  'embeddedMachineConfiguration',
];

function pickKeys(map: unknown, keys: readonly string[]): PlainMap {
  if (!isRecord(map)) return {};
  return Object.fromEntries(Object.entries(map).filter(([key, value]) => keys.includes(key) && value !== null));
}
