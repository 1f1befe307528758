/** A node's time synchronisation. */
import * as z from 'zod';
import { defineKind, flag, texts, type ResourceKind } from './kind.ts';

export interface TimeStatus {
  /** A time server has answered since the boot. */
  readonly isSynced: boolean;
  /** The config disables time sync. */
  readonly isOff: boolean;
}

export const timeStatusKind: ResourceKind<TimeStatus> = defineKind({
  namespace: 'runtime',
  type: 'TimeStatuses.v1alpha1.talos.dev',
  id: 'node',
  schema: z.object({ synced: z.boolean().default(false), syncDisabled: z.boolean().default(false) }),
  map: ({ synced, syncDisabled }) => ({ isSynced: synced, isOff: syncDisabled }),
});

/** The time servers in use: from the config, DHCP, or Talos' default. */
export const timeServersKind: ResourceKind<readonly string[]> = defineKind({
  namespace: 'network',
  type: 'TimeServerStatuses.net.talos.dev',
  id: 'timeservers',
  schema: z.object({ timeServers: texts }),
  map: ({ timeServers }) => timeServers,
});

/** Whether those servers are asked over NTS, as the default one is from Talos 1.14 on. */
export const usesNtsKind: ResourceKind<boolean> = defineKind({
  namespace: 'network',
  type: 'TimeServerStatuses.net.talos.dev',
  id: 'timeservers',
  schema: z.object({ useNTS: flag }),
  map: ({ useNTS }) => useNTS,
});
