/** Reads the resources that show a node's settings in effect. They may hold secrets, so only the result of the comparison is kept. */
import { createHash } from 'node:crypto';
import { readAll, readOne } from '../../talos-api/resources/kind.ts';
import { readActiveMachineConfig, type MachineConfigText } from '../../talos-api/resources/machine-config.ts';
import type { WantedConfig } from '../machine-config/wanted-config.ts';
import { comparisonsOf, ineffectiveSettings, type Comparison } from '../read-back/compare.ts';
import { LIVE_RESOURCES, type LiveState } from '../read-back/read-back.ts';
import { metaKeyKind } from './boot-fallback.ts';
import type { FactReaders, FactSource } from './fact-reader.ts';
import { read, unread } from './observation.ts';
import { securityKind } from '../../talos-api/resources/security.ts';

/**
 * The comparisons still needed for a node's active config. Derived resources change only with a new config or
 * a reboot, and both change the config's version or timestamp. Until then, observations repeat only the comparisons
 * that failed or that read kernel state.
 */
const remaining = new WeakMap<WantedConfig, MachineConfigText & { readonly comparisons: readonly Comparison[] }>();

export const ineffectiveFact: FactReaders<'ineffective' | 'bootMedium'> = {
  async ineffective(source) {
    const { session, mode, options, wantedConfig } = source;
    const active = mode === 'maintenance' ? undefined : await readActiveMachineConfig(session, options);
    if (active === undefined || wantedConfig === undefined) return unread('it has no config to compare');

    const last = remaining.get(wantedConfig);
    const isSame = last?.version === active.version && last.updatedMs === active.updatedMs && last.text === active.text;
    const comparisons = isSame
      ? last.comparisons
      : comparisonsOf(active.text, wantedConfig.released ?? wantedConfig.config);
    const found = ineffectiveSettings(comparisons, await readLive(source, comparisons));
    remaining.set(wantedConfig, {
      ...active,
      comparisons: comparisons.filter(
        ({ name, readBack }) => readBack.isKernelState ?? found.some((setting) => setting.readBack === name),
      ),
    });

    return read(found, 'MachineConfigs, and the resources that Talos derives from them');
  },
  async bootMedium({ session, mode, options, wantedConfig }) {
    if (mode === 'maintenance') return unread('it is not installed yet');

    const [{ arch, platform }, keys] = await Promise.all([
      session.version(options),
      readAll(session, metaKeyKind, options),
    ]);
    const security =
      wantedConfig?.config.includes('installer-secureboot') === true
        ? await readOne(session, securityKind, undefined, options)
        : undefined;

    return read({ ...security, arch, platform, meta: keys.map(metaHash) }, 'Version, MetaKeys, SecurityStates');
  },
};

/** Hashes a META entry, since its value may be a token. */
export function metaHash({ key, value }: { readonly key: number; readonly value: string }): string {
  return createHash('sha256').update(`${key} ${value}`).digest('hex').slice(0, 8);
}

/** The ids of singletons that other facts read too. Asking by id reuses their answer. */
const SINGLETONS: Readonly<Record<string, string>> = { KubeletSpecs: 'kubelet', HostnameStatuses: 'hostname' };

async function readLive({ session, options }: FactSource, comparisons: readonly Comparison[]): Promise<LiveState> {
  const lists = [...new Set(comparisons.flatMap(({ readBack }) => readBack.reads))].map(async (name) => {
    const [namespace, group] = LIVE_RESOURCES[name];
    const kind = { namespace, type: `${name}.${group}.talos.dev` };
    const id = SINGLETONS[name];
    const found =
      id === undefined
        ? await session.listResources(kind, options)
        : [await session.getResource({ ...kind, id }, options)].filter((resource) => resource !== undefined);

    return [name, found] as const;
  });
  return new Map(await Promise.all(lists));
}
