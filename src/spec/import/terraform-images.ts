/**
 * The Image Factory's images in a Terraform state. A VM that starts from a disk image is installed already: it never runs the installer
 * that its config names.
 */
import { IchorError } from '../../base/errors.ts';
import { schematicId, VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';
import { valueAt } from '../patch-facts.ts';
import { jsonText } from './draft.ts';
import type { MachineFacts } from './machine-configs.ts';
import type { ImportNote } from './note.ts';
import { asText, type PlainMap } from './plain-yaml.ts';

export interface Resource {
  readonly address: string;
  readonly mode: string;
  readonly type: string;
  readonly values: PlainMap;
}

export interface StateImage {
  readonly resource: string;
  /** `urls`: the provider only computed the image's URLs. `schematic`: a schematic without a Talos version. */
  readonly kind: 'disk' | 'iso' | 'urls' | 'schematic';
  readonly schematic: string;
  readonly talos?: string;
  /** The volume id by which a VM refers to the image. */
  readonly volume?: string;
  readonly facts?: Pick<MachineFacts, 'installer' | 'arch'>;
}

const IMAGE_URL =
  /https?:\/\/([\w.:-]+)\/image\/([0-9a-f]{64})\/v?(\d+\.\d+\.\d+[\w.-]*)\/([a-zA-Z-]+)-(amd64|arm64)(-secureboot)?\.(\w+)/;

export function imagesIn(resources: readonly Resource[]): readonly StateImage[] {
  return resources.flatMap(({ address: resource, type, values }): readonly StateImage[] => {
    if (type === 'talos_image_factory_schematic')
      return idsOf(values).map((schematic) => ({ resource, kind: 'schematic', schematic }));

    const isOfTalos = type.startsWith('talos_');
    const match = IMAGE_URL.exec(jsonText(isOfTalos ? valueAt(values, 'urls', 'disk_image') : values));
    if (match === null) return [];

    const [, host, schematic = '', version, platform, arch = 'amd64', secureboot = '', format] = match;
    const installer = `${host}/${platform}-installer${secureboot}/${schematic}:v${version}`;
    const kind = isOfTalos ? 'urls' : format === 'iso' ? 'iso' : 'disk';

    return [
      { resource, kind, schematic, talos: `v${version}`, volume: asText(values['id']), facts: { installer, arch } },
    ];
  });
}

/**
 * The installer of the disk image that a machine started from: the image its VM names, or else the only image. A custom installer in the
 * config wins, since upgrades often change only that.
 */
export function installerFor(
  configured: string | undefined,
  images: readonly StateImage[],
  media: readonly string[],
): StateImage['facts'] {
  if (configured !== undefined && !isDefaultInstaller(configured)) return undefined;
  const named = images.filter(({ volume }) => volume !== undefined && media.includes(volume));
  const disks = (named.length > 0 ? named : images).filter(({ kind }) => kind === 'disk');
  return new Set(disks.map(({ facts }) => jsonText(facts))).size === 1 ? disks[0]?.facts : undefined;
}

function isDefaultInstaller(reference: string): boolean {
  return (
    reference.startsWith('ghcr.io/siderolabs/installer:') ||
    reference.includes(`/metal-installer/${VANILLA_SCHEMATIC_ID}:`)
  );
}

export function unusedImageNotes(images: readonly StateImage[], installers: readonly string[]): readonly ImportNote[] {
  return images
    .filter(({ schematic, talos = '' }) => !installers.some((one) => one.includes(`/${schematic}:${talos}`)))
    .map(({ resource, schematic, talos }) => ({
      kind: 'lost',
      place: resource,
      what: `schematic ${schematic.slice(0, 12)}${talos === undefined ? '' : ` at ${talos}`}`,
      reason:
        'the Terraform state shows no node that runs this schematic. If a node does, set its `talos`, `platform` and `image`, or use `ichor import cluster`',
    }));
}

function idsOf({ id, schematic }: PlainMap): readonly string[] {
  if (typeof id === 'string') return [id];
  try {
    return [schematicId(asText(schematic) ?? '{}').id];
  } catch (reason) {
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}
