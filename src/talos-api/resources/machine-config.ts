/**
 * The machine config that a node runs (`v1alpha1`) and the one that it has on disk (`persistent`). They hold the cluster's keys: never print them.
 * On ≥1.12 the spec is one YAML string that holds the config; on 1.11 it is the config itself.
 */
import type { CallOptions, ResourceCalls } from '../port.ts';
import type { Resource } from '../resource.ts';
import type { ResourceKind } from './kind.ts';

export interface MachineConfigText {
  /** The whole config as YAML, with all its documents. */
  readonly text: string;
  /** Counts the changes since the boot, from 1. */
  readonly version: bigint;
  /** The time of the last change, in epoch milliseconds on the node's clock. */
  readonly updatedMs: number;
}

export interface ActiveAndStoredConfigs {
  readonly active: MachineConfigText;
  /** Absent until a config is applied in this boot. The stored config is then still the one that the node booted with. */
  readonly persistent?: MachineConfigText;
}

export const machineConfigKind: ResourceKind<MachineConfigText> = {
  namespace: 'config',
  type: 'MachineConfigs.config.talos.dev',
  decode: ({ metadata, spec, specYaml }: Resource) => ({
    text: typeof spec === 'string' ? spec : specYaml,
    version: metadata.version,
    updatedMs: metadata.updatedMs,
  }),
};

/** Reads the running config. Undefined if the node is in maintenance mode and has none. */
export async function readActiveMachineConfig(
  session: Pick<ResourceCalls, 'getResource'>,
  options?: CallOptions,
): Promise<MachineConfigText | undefined> {
  return read(session, 'v1alpha1', options);
}

/** Reads both configs in one call, so that an apply cannot come in between. Undefined in maintenance mode without a config. */
export async function readActiveAndStoredConfigs(
  session: Pick<ResourceCalls, 'listResources'>,
  options?: CallOptions,
): Promise<ActiveAndStoredConfigs | undefined> {
  const { namespace, type, decode } = machineConfigKind;
  const all = await session.listResources({ namespace, type }, options);
  const [active, persistent] = ['v1alpha1', 'persistent'].map((id) => all.find(({ metadata }) => metadata.id === id));
  return active && { active: decode(active), persistent: persistent && decode(persistent) };
}

/**
 * True if the active config was applied in try mode. The node rolls back by itself, or at the next boot if another apply cancelled the timer.
 * Without `persistent`, the version has changed only through try-mode applies and their rollbacks, so it is even while one is active.
 */
export function isInTryMode({ active, persistent }: ActiveAndStoredConfigs): boolean {
  if (persistent === undefined) return active.version % 2n === 0n;
  return active.text !== persistent.text && active.updatedMs > persistent.updatedMs;
}

/** The config for the next boot. Falls back to the active config if the node reports none. */
export async function readStoredMachineConfig(
  session: Pick<ResourceCalls, 'getResource'>,
  options?: CallOptions,
): Promise<MachineConfigText | undefined> {
  return (await read(session, 'persistent', options)) ?? (await read(session, 'v1alpha1', options));
}

async function read(
  session: Pick<ResourceCalls, 'getResource'>,
  id: string,
  options: CallOptions | undefined,
): Promise<MachineConfigText | undefined> {
  const { namespace, type, decode } = machineConfigKind;
  const resource = await session.getResource({ namespace, type, id }, options);
  return resource === undefined ? undefined : decode(resource);
}
