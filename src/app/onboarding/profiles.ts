/** Decides which of a machine's hardware profiles go into the file, and which are only mentioned in a comment. */
import { findExtension } from '../../catalog/extensions/extensions.ts';
import { findHardware, HARDWARE } from '../../catalog/hardware/hardware.ts';
import type { HardwareProfile } from '../../catalog/hardware/profile.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { Survey } from '../../observe/discovery/survey.ts';

/**
 * Microcode and what network cards need. The other profiles can hurt: the service of a GPU or guest agent can keep the boot from finishing, and
 * a driver that does not fit fails the health checks.
 */
export function harmlessProfiles(machine: Survey, talos: string): readonly string[] {
  return foundProfiles(machine)
    .filter(
      ({ name, group }) => (group === 'cpu' || group === 'nic') && profileProblem(name, machine, talos) === undefined,
    )
    .map(({ name }) => name);
}

/** Describes each profile that fits the machine and is not chosen, with the kernel arguments that it would set. */
export function optionalProfiles(
  machine: Survey,
  chosen: readonly string[],
  talos: string,
): readonly { readonly name: string; readonly text: string }[] {
  return foundProfiles(machine)
    .filter(({ name }) => !chosen.includes(name))
    .map(({ name, title, kernelArgs, since }) => {
      const sets = kernelArgs === undefined ? '' : `; sets ${kernelArgs.join(' ')}`;
      const needs = since === undefined || isAtLeastMinor(talos, since) ? '' : `; needs Talos ${since}`;
      return { name, text: `${name}: ${title}${sets}${needs}` };
    });
}

/** Why the machine cannot have this profile. */
export function profileProblem(name: string, machine: Survey, talos: string): string | undefined {
  const lookup = findHardware(name);
  if (lookup.kind === 'unknown')
    return `There is no profile ${name}.${lookup.nearest === undefined ? '' : ` Did you mean ${lookup.nearest}?`}`;

  const { since, arch = machine.arch, extensions } = lookup.profile;
  if (since !== undefined && !isAtLeastMinor(talos, since)) return `${name} needs Talos ${since} or later.`;
  if (arch !== machine.arch) return `${name} is for ${arch} machines.`;

  const missing = extensions.find((extension) => findExtension(extension, talos).kind !== 'exact');
  return missing && `Talos ${talos} has no extension ${missing}.`;
}

/** A container's hardware belongs to its host. */
function foundProfiles({ platform, hardware }: Survey): readonly HardwareProfile[] {
  if (platform === 'container') return [];
  return HARDWARE.filter(({ name, extensions }) => hardware.includes(name) && extensions.length > 0);
}
