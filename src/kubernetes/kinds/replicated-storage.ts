/** The status objects of Longhorn (longhorn-manager k8s/pkg/apis/longhorn/v1beta2), Rook's Ceph and CloudNativePG. */
import * as z from 'zod';
import {
  byName,
  conditions,
  count,
  fields,
  metadata,
  optionalCount,
  optionalText,
  text,
  withDefault,
} from './fields.ts';
import { defineKind, type ObjectOf, type ListOnce } from './kind.ts';

export const LONGHORN_API = 'longhorn.io/v1beta2';

export const LONGHORN_VOLUMES = defineKind(LONGHORN_API, 'volumes', () => ({
  spec: fields({ numberOfReplicas: optionalCount, offlineRebuilding: text }),
  status: fields({
    state: text,
    robustness: text,
    conditions: conditions(),
    kubernetesStatus: fields({ namespace: text, pvcName: text }),
  }),
}));

export const LONGHORN_REPLICAS = defineKind(LONGHORN_API, 'replicas', () => ({
  spec: fields({
    volumeName: text,
    nodeID: text,
    diskID: text,
    diskPath: text,
    desireState: text,
    healthyAt: text,
    failedAt: text,
  }),
}));

export const LONGHORN_NODES = defineKind(LONGHORN_API, 'nodes', () => ({
  // A disk keeps all its fields, since the advice for a broken one registers it again as it was.
  spec: fields({
    disks: withDefault(
      z.record(z.string(), z.looseObject({ path: z.string().optional(), allowScheduling: z.boolean().optional() })),
      {},
    ),
  }),
  status: fields({
    conditions: conditions(),
    diskStatus: byName({ diskPath: optionalText, diskUUID: text, conditions: conditions() }),
  }),
}));

export interface LonghornObjects {
  readonly volumes: readonly ObjectOf<typeof LONGHORN_VOLUMES>[];
  readonly replicas: readonly ObjectOf<typeof LONGHORN_REPLICAS>[];
  readonly nodes: readonly ObjectOf<typeof LONGHORN_NODES>[];
}

export async function listLonghorn(list: ListOnce): Promise<LonghornObjects> {
  const [volumes, replicas, nodes] = await Promise.all([
    list(LONGHORN_VOLUMES),
    list(LONGHORN_REPLICAS),
    list(LONGHORN_NODES),
  ]);

  return { volumes, replicas, nodes };
}

export const CEPH_CLUSTERS = defineKind('ceph.rook.io/v1', 'cephClusters', () => ({
  status: fields({
    message: text,
    ceph: fields({ health: optionalText, lastChecked: text, details: byName({ message: text, severity: text }) }),
  }),
}));

export const POSTGRES_CLUSTERS = defineKind('postgresql.cnpg.io/v1', 'clusters', () => ({
  metadata: metadata(),
  spec: fields({ instances: withDefault(z.number(), 1) }),
  status: fields({
    phase: text,
    readyInstances: count,
    currentPrimary: text,
    targetPrimary: text,
    conditions: conditions(),
  }),
}));
