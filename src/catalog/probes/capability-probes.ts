/** All probes of a hardware profile or feature: the derived ones, then the declared ones. */
import type { FeatureDefinition, FeatureUse } from '../features/feature.ts';
import { modulesOf, sysctlsOf } from '../hardware/hardware.ts';
import type { HardwareProfile } from '../hardware/profile.ts';
import { derivedProbes, isForTalos } from './derived.ts';
import type { Probe } from './probe.ts';

export function probesOfHardware(profile: HardwareProfile, talos: string): readonly Probe[] {
  const { extensions, kernelArgs = [], checks = [] } = profile;
  const settings = { extensions, kernelArgs, modules: modulesOf(profile, talos), sysctls: sysctlsOf(profile, talos) };
  return [...derivedProbes(settings, talos), ...checks].filter((probe) => isForTalos(probe, talos));
}

/** All probes of a feature. Secret options may be unresolved, because no probe contains a secret. */
export function probesOfFeature(definition: FeatureDefinition, use: FeatureUse): readonly Probe[] {
  const { talos } = use.node;
  const own = definition.checks?.(use) ?? [];
  return [...derivedProbes(definition.image?.(use) ?? {}, talos), ...own].filter((probe) => isForTalos(probe, talos));
}
