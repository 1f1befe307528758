/**
 * Converts a talhelper node's image to cluster file keys. It lists the image's contents if that gives the same installer, and otherwise uses
 * the schematic id.
 */
import { schematicId } from '../../../talos/schematic/schematic.ts';
import { isRecord, valueAt } from '../../patch-facts.ts';
import type { ImportedImageKeys, MachineImage } from '../machine-image.ts';
import { asText, textList } from '../plain-yaml.ts';
import type { PlainMap } from '../plain-yaml.ts';
import { holdsSecret } from '../hidden-values.ts';
import { withoutUnsetKeys } from './devices.ts';
import { factoryOf, machineSpecOf, schematicOf } from './installer.ts';
import type { Project, ProjectNode } from './project.ts';

export interface RequestedImage {
  readonly talos: string;
  readonly platform: string;
  /** The `image:` of a cluster file. */
  readonly image: PlainMap;
}

/** Returns the installer for the requested image, or undefined if that image cannot be planned. */
export type InstallerOf = (wants: RequestedImage) => string | undefined;

export type ImageDraft = ImportedImageKeys;

interface WantedInstaller {
  /** The installer in the final config, set by talhelper or by a patch. */
  readonly installer: string;
  readonly installerOf: InstallerOf;
  readonly imageOf: (machine: MachineImage) => ImportedImageKeys;
}

export function imageDraft(
  project: Project,
  node: ProjectNode,
  { installer, installerOf, imageOf }: WantedInstaller,
): ImageDraft {
  const { mode, arch, secureboot } = machineSpecOf(node);
  const cpu = arch === 'arm64' ? { arch } : {};
  const common = withoutUnsetKeys({
    factory: factoryAddress(project),
    secureboot: secureboot ? true : undefined,
    ...cpu,
  });
  const named = candidatesFor(node)
    .map((image) => ({ ...common, ...image }))
    .find((image) => installerOf({ talos: project.talos, platform: mode, image }) === installer);
  if (named !== undefined)
    return {
      ...withoutEmptyFields({ ...(mode !== 'metal' && { platform: mode }), image: named }),
      ...guestHardwareFor(named),
    };

  // A patched installer may be for a different platform, since `machineSpec` affects only talhelper's own installer.
  const platform = /\/[a-z0-9-]+-installer(-secureboot)?\//.test(installer) ? undefined : mode;
  return imageOf({ talos: project.talos, installer, platform, arch, kernelArgs: [] });
}

/** A machine with the guest agent is a VM. `hardware` sorts the extensions, which may change the schematic id but causes no upgrade. */
function guestHardwareFor(image: PlainMap): ImageDraft {
  return textList(image['extensions']).includes('qemu-guest-agent') ? { hardware: ['qemu'] } : {};
}

function withoutEmptyFields({ platform, image }: ImageDraft): ImageDraft {
  return {
    ...(platform !== undefined && { platform }),
    ...(image !== undefined && Object.keys(image).length > 0 && { image }),
  };
}

/** The possible `image` values, most readable first. */
function candidatesFor(node: ProjectNode): readonly PlainMap[] {
  const schematic = schematicOf(node);
  const customization = valueAt(schematic, 'customization');
  const extensions = textList(valueAt(customization, 'systemExtensions', 'officialExtensions'));
  const kernelArgs = textList(valueAt(customization, 'extraKernelArgs'));
  const overlay = valueAt(schematic, 'overlay');
  const imageKeysFor = (names: readonly string[]): PlainMap =>
    withoutUnsetKeys({
      overlay: isRecord(overlay) ? overlay : undefined,
      extensions: names.length > 0 ? names : undefined,
      kernelArgs: kernelArgs.length > 0 ? kernelArgs : undefined,
    });
  const id = { schematic: schematicId(JSON.stringify(schematic)).id };
  if (kernelArgs.some(holdsSecret)) return [id];

  return [imageKeysFor(extensions.map((name) => name.replace(/^siderolabs\//, ''))), imageKeysFor(extensions), id];
}

function factoryAddress(project: Project): string | undefined {
  const factory = factoryOf(project);
  const registry = asText(factory['registryURL']);
  if (registry === undefined || registry === 'factory.talos.dev') return undefined;
  return registry.includes('://') ? registry : `${asText(factory['protocol']) ?? 'https'}://${registry}`;
}
