/**
 * The machine config that a node runs (`v1alpha1`) and the one that it has on disk (`persistent`). They hold the cluster's keys: never print them.
 * On ≥1.12 the spec is one YAML string that holds the config; on 1.11 it is the config itself.
 */
import type { CallOptions, ResourceCalls } from '../port.ts';
import type { Resource } from '../resource.ts';
import type { ResourceKind } from './kind.ts';

export interface MachineConfigText {
  /** All documents. */
  readonly text: string;
  /** Counts the changes since the boot, from 1. */
  readonly version: bigint;
  /** By the node's own clock, milliseconds since the epoch. */
  readonly updatedMs: number;
}

export interface HeldConfigs {
  readonly active: MachineConfigText;
  /** Absent after a boot until a config is applied: the next boot then reads what the last one has read. */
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

/** undefined in maintenance without any config. */
export async function readActiveMachineConfig(
  session: Pick<ResourceCalls, 'getResource'>,
  options?: CallOptions,
): Promise<MachineConfigText | undefined> {
  return read(session, 'v1alpha1', options);
}

/** Undefined in maintenance without any config. In one call: between two, an apply could change both. */
export async function readHeldConfigs(
  session: Pick<ResourceCalls, 'listResources'>,
  options?: CallOptions,
): Promise<HeldConfigs | undefined> {
  const { namespace, type, decode } = machineConfigKind;
  const all = await session.listResources({ namespace, type }, options);
  const [active, persistent] = ['v1alpha1', 'persistent'].map((id) => all.find(({ metadata }) => metadata.id === id));
  return active && { active: decode(active), ...(persistent && { persistent: decode(persistent) }) };
}

/**
 * Whether the node runs a config in mode TRY: it falls back by itself, or with the next boot where another apply has ended the wait for that.
 * Without a `persistent` one, only tries can have changed the active one since the boot, and each way back counts as a change, too.
 */
export function isTried({ active, persistent }: HeldConfigs): boolean {
  if (persistent === undefined) return active.version % 2n === 0n;
  return active.text !== persistent.text && active.updatedMs > persistent.updatedMs;
}

/** The config for the next boot, as far as the node shows it; else the active one. */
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
