/** The cluster members that a node knows through discovery. */
import * as z from 'zod';
import { defineKind, text, texts, type ResourceKind } from './kind.ts';

export interface Member {
  readonly id: string;
  readonly nodeId: string;
  readonly addresses: readonly string[];
  readonly hostname: string;
  /** `controlplane` or `worker`. */
  readonly machineType: string;
  /** `Talos (v1.13.9)` */
  readonly operatingSystem: string;
}

/** The cluster members from the discovery service. There are none if discovery is disabled. */
export const memberKind: ResourceKind<Member> = defineKind({
  namespace: 'cluster',
  type: 'Members.cluster.talos.dev',
  schema: z.object({ nodeId: text, addresses: texts, hostname: text, machineType: text, operatingSystem: text }),
  map: (spec, { id }) => ({ id, ...spec }),
});
