/** MachineStatuses: a node's lifecycle stage. The stage is `running` as soon as Bootstrap is accepted, but `ready` is false until etcd is up. */
import * as z from 'zod';
import type { UnmetCondition } from '../port-node.ts';
import { defineKind, flag, text, type ResourceKind } from './kind.ts';

export interface MachineStatus {
  /** `unknown`, `booting`, `installing`, `maintenance`, `running`, `rebooting`, `shutting down`, `resetting`, `upgrading` */
  readonly stage: string;
  readonly ready: boolean;
  readonly unmet: readonly UnmetCondition[];
}

export const machineStatusKind: ResourceKind<MachineStatus> = defineKind({
  namespace: 'runtime',
  type: 'MachineStatuses.runtime.talos.dev',
  id: 'machine',
  schema: z.object({
    stage: z.string(),
    status: z
      .object({ ready: flag, unmetConditions: z.array(z.object({ name: text, reason: text })).nullish() })
      .nullish(),
  }),
  map: ({ stage, status }) => ({ stage, ready: status?.ready ?? false, unmet: status?.unmetConditions ?? [] }),
});

export interface TalosVersionResource {
  /** `v1.13.9` */
  readonly version: string;
}

/** Readable in maintenance, where Talos 1.12 and earlier refuse the Version call. */
export const talosVersionKind: ResourceKind<TalosVersionResource> = defineKind({
  namespace: 'runtime',
  type: 'Versions.runtime.talos.dev',
  id: 'version',
  schema: z.object({ version: text }),
  map: (spec) => spec,
});

/** This resource exists while a reboot is pending (Talos 1.14 and later). */
export const rebootRequestKind: ResourceKind<true> = defineKind({
  namespace: 'runtime',
  type: 'RebootRequests.runtime.talos.dev',
  id: 'reboot-request',
  schema: z.unknown(),
  map: () => true as const,
});
