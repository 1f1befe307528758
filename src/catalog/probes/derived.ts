/** Derives a probe for each extension, service, module, kernel argument and sysctl of a feature or hardware profile. */
import { findExtension } from '../extensions/extensions.ts';
import { isAtLeastMinor } from '../version.ts';
import type { NodeProbe, Probe } from './probe.ts';

export interface ProbedSettings {
  /** Extension names, without `siderolabs/`. */
  readonly extensions?: readonly string[];
  /** Removals (`-key`) get no probe. */
  readonly kernelArgs?: readonly string[];
  readonly modules?: readonly { readonly name: string }[];
  readonly sysctls?: Readonly<Record<string, string>>;
}

export function derivedProbes(settings: ProbedSettings, talos: string): readonly NodeProbe[] {
  const { extensions = [], kernelArgs = [], modules = [], sysctls = {} } = settings;
  return [
    ...extensions.map((name): NodeProbe => ({ kind: 'extension', name })),
    ...extensions.flatMap((name) => serviceProbes(name, talos)),
    ...modules.map(({ name }): NodeProbe => ({ kind: 'kernel-module', name })),
    ...kernelArgs
      .filter((argument) => !argument.startsWith('-'))
      .map((argument): NodeProbe => ({ kind: 'kernel-argument', argument })),
    ...Object.entries(sysctls).map(([key, value]): NodeProbe => ({ kind: 'sysctl', key, value })),
  ];
}

/** Services that the extension starts on that Talos. */
export function servicesOfExtension(name: string, talos: string): readonly string[] {
  const lookup = findExtension(name, talos);
  if (lookup.kind === 'unknown') return [];
  return (lookup.extension.services ?? []).filter((id) => isWithin(SERVICE_VERSIONS[id] ?? {}, talos));
}

interface TalosRange {
  readonly since?: string;
  /** The first minor that is not in the range. */
  readonly until?: string;
}

/** Services that an extension has only in some Talos versions. */
const SERVICE_VERSIONS: Readonly<Record<string, TalosRange>> = {
  'ext-nvidia-cdi-gen': { since: '1.13', until: '1.15' },
};

function isWithin({ since, until }: TalosRange, talos: string): boolean {
  return (
    (since === undefined || isAtLeastMinor(talos, since)) && (until === undefined || !isAtLeastMinor(talos, until))
  );
}

function serviceProbes(name: string, talos: string): readonly NodeProbe[] {
  return servicesOfExtension(name, talos).map((id) => ({ kind: 'service', id }));
}

/** True if the probe applies to this Talos version. */
export function isForTalos(probe: Probe, talos: string): boolean {
  if (probe.kind !== 'file' && probe.kind !== 'service') return true;
  return isWithin(probe, talos);
}
