/**
 * Decides what a node keeps of the image that its machine has booted. One image often boots all machines, so it may have extensions that
 * would keep this one from finishing its boot.
 */
import { IchorError } from '../../base/errors.ts';
import { findExtension, shortName } from '../../catalog/extensions/extensions.ts';
import { lintExtensions } from '../../catalog/extensions/lint.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { HARDWARE } from '../../catalog/hardware/hardware.ts';
import type { HardwareProfile } from '../../catalog/hardware/profile.ts';
import type { Survey } from '../../observe/discovery/survey.ts';
import { parseSchematic, type Schematic } from '../../talos/schematic/schematic.ts';
import { profileProblem } from './profiles.ts';

/** The profiles that fit the machine, and without which extensions of its boot image cannot run. */
export function profilesForBootImage(machine: Survey, talos: string): readonly string[] {
  const booted = bootedExtensions(machine, talos);
  const chosen: HardwareProfile[] = [];

  for (const profile of HARDWARE) {
    if (!profile.extensions.every((name) => booted.includes(name)) || !fits(profile, machine, talos)) continue;
    const isNeeded = obstacles(machine, talos, [], profile.extensions).length > 0;
    const isValid = obstacles(machine, talos, [...chosen, profile], []).every(({ severity }) => severity !== 'error');
    if (isNeeded && isValid) chosen.push(profile);
  }

  return chosen.map(({ name }) => name);
}

function fits({ name, group }: HardwareProfile, machine: Survey, talos: string): boolean {
  // Both branches of the open driver serve the same cards.
  const detectedAs = name === 'nvidia-lts' ? 'nvidia-production' : name;
  return (
    (group === 'storage' || machine.hardware.includes(detectedAs)) && profileProblem(name, machine, talos) === undefined
  );
}

export interface BootExtensions {
  readonly kept: readonly string[];
  /** Each as `NAME: REASON`. */
  readonly omitted: readonly string[];
}

/** Divides the boot image's extensions, except those that the profiles in `hardware` bring. */
export function bootExtensions(machine: Survey, hardware: readonly string[], talos: string): BootExtensions {
  const profiles = HARDWARE.filter(({ name }) => hardware.includes(name));
  const ofProfiles = new Set(obstacles(machine, talos, profiles, []).map(({ message }) => message));
  const kept: string[] = [];
  const omitted: string[] = [];

  for (const name of bootedExtensions(machine, talos)) {
    if (profiles.some(({ extensions }) => extensions.includes(name))) continue;

    const obstacle = obstacles(machine, talos, profiles, [...kept, name]).find(
      ({ message }) => !ofProfiles.has(message),
    );

    // A driver without its toolkit would be valid, but of no use.
    const reason = name.includes('nvidia') ? NVIDIA_REASON : obstacle && (REASONS[obstacle.rule] ?? obstacle.message);
    if (reason === undefined) kept.push(name);
    else omitted.push(`${name}: ${reason}`.replaceAll(/[\s\p{Cc}]+/gu, ' '));
  }

  return { kept, omitted };
}

const NVIDIA_REASON = 'needs a matching GPU, and its profile or `features.nvidia`';

const REASONS: Readonly<Record<string, string>> = {
  'extension-not-configured': 'needs a configuration, or the boot never finishes',
  'extension-wrong-platform': 'needs its hypervisor, or the boot never finishes',
  'module-not-listed': 'needs its kernel modules, or the boot never finishes',
};

/** The findings that would make the file invalid, or keep the boot from finishing. */
function obstacles(
  { platform, arch }: Survey,
  talos: string,
  profiles: readonly HardwareProfile[],
  extensions: readonly string[],
): readonly CatalogFinding[] {
  return lintExtensions({
    extensions: [...profiles.flatMap((profile) => profile.extensions), ...extensions],
    modules: profiles.flatMap(({ modules = [] }) => modules),
    serviceConfigs: [],
    etcFiles: [],
    platform,
    talos,
    arch: arch === 'arm64' ? arch : 'amd64',
    isVirtual: profiles.some(({ group }) => group === 'guest') || undefined,
  }).filter(({ severity, rule }) => severity === 'error' || rule === 'extension-wrong-platform');
}

function bootedExtensions(machine: Survey, talos: string): readonly string[] {
  if (machine.platform === 'container') return [];

  const official = bootSchematic(machine)?.customization?.systemExtensions?.officialExtensions;
  const names = official ?? machine.image.extensions.filter((name) => findExtension(name, talos).kind === 'exact');
  const currentNames = names.map((name) => {
    const lookup = findExtension(name, talos);
    return lookup.kind === 'renamed' ? lookup.extension.name : shortName(name);
  });

  return [...new Set(currentNames)];
}

/** Undefined if the image has no schematic or an invalid one, as when a newer factory adds unknown keys. */
export function bootSchematic({ image }: Survey): Schematic | undefined {
  try {
    return image.schematic === undefined ? undefined : parseSchematic(image.schematic);
  } catch (reason) {
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}
