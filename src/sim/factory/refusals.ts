/**
 * The cases in which an Image Factory refuses to build, with its error texts (siderolabs/image-factory internal/profile/profile.go,
 * internal/artifacts/manager.go).
 */
import { findExtension } from '../../catalog/extensions/extensions.ts';
import { isAtLeastMinor, tryParseVersion } from '../../catalog/version.ts';
import { isNewerThanCatalogue, releaseOf } from '../../catalog/versions.ts';
import type { Schematic } from '../../talos/schematic/schematic.ts';

export interface FactoryRefusal {
  readonly status: 400 | 404;
  readonly text: string;
}

export interface FactoryOffer {
  /** The Talos versions on offer, with a leading `v`. Undefined means all. */
  readonly versions?: readonly string[];
  /** A private factory may have its own extensions. */
  readonly isPublic: boolean;
}

export function unknownSchematic(id: string): FactoryRefusal {
  return { status: 404, text: `schematic ID ${JSON.stringify(id)} not found` };
}

/** Returns a 404 refusal if the factory does not offer this Talos version. `talos` must have a leading `v`. */
export function versionRefusal(talos: string, { versions }: FactoryOffer): FactoryRefusal | undefined {
  const isAvailable = versions === undefined ? isFullVersion(talos) : versions.includes(talos);
  return isAvailable ? undefined : { status: 404, text: `version ${talos.replace(/^v/, '')} is not available` };
}

export function buildRefusal(schematic: Schematic, talos: string, offer: FactoryOffer): FactoryRefusal | undefined {
  const noVersion = versionRefusal(talos, offer);
  if (noVersion !== undefined) return noVersion;

  const { embeddedMachineConfiguration, systemExtensions } = schematic.customization ?? {};
  if (embeddedMachineConfiguration !== undefined && !isAtLeastMinor(talos, '1.12'))
    return { status: 400, text: `embedding configuration is not supported for Talos version ${talos}` };

  const missing = systemExtensions?.officialExtensions?.find((name) => !hasExtension(name, talos, offer));
  return missing === undefined
    ? undefined
    : {
        status: 400,
        text: `official extension ${JSON.stringify(missing)} is not available for Talos version ${talos}`,
      };
}

function hasExtension(name: string, talos: string, { isPublic }: FactoryOffer): boolean {
  const { kind } = findExtension(name, talos);
  // The catalogue does not list the extensions of newer Talos versions.
  const isCatalogued = releaseOf(talos) !== undefined && !isNewerThanCatalogue(talos);
  return kind === 'unknown' ? !isPublic || !isCatalogued : kind !== 'unavailable';
}

function isFullVersion(talos: string): boolean {
  return /^v\d+\.\d+\.\d+/.test(talos) && tryParseVersion(talos) !== undefined;
}
