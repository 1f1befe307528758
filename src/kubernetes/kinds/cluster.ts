/** Nodes, and the other kinds that belong to no workload. */
import { conditions, count, fields, flag, list, metadata, optionalText, text, textMap, texts, time } from './fields.ts';
import { defineKind } from './kind.ts';

export const NODES = defineKind('v1', 'nodes', () => ({
  metadata: metadata(),
  spec: fields({
    podCIDRs: texts,
    unschedulable: flag,
    taints: list({ key: text, value: optionalText, effect: text }),
  }),
  status: fields({
    conditions: conditions(),
    allocatable: textMap,
    addresses: list({ type: text, address: text }),
    nodeInfo: fields({ kubeletVersion: text, osImage: optionalText, bootID: text, systemUUID: text, machineID: text }),
  }),
}));

/** Nodes with only their images. Up to fifty of them would double the size of each Node in `NODES`. */
export const NODE_IMAGES = defineKind('v1', 'nodes', () => ({
  status: fields({ images: list({ names: texts, sizeBytes: count }) }),
}));

export const NAMESPACES = defineKind('v1', 'namespaces', () => ({
  metadata: metadata(),
  spec: fields({ finalizers: texts }),
  status: fields({ conditions: conditions() }),
}));

export const LEASES = defineKind('coordination.k8s.io/v1', 'leases', () => ({
  metadata: metadata(),
  spec: fields({
    holderIdentity: text,
    leaseDurationSeconds: count,
    acquireTime: time,
    renewTime: time,
    leaseTransitions: count,
  }),
}));

export const CERTIFICATE_REQUESTS = defineKind('certificates.k8s.io/v1', 'certificateSigningRequests', () => ({
  metadata: metadata(),
  spec: fields({ username: text, signerName: text }),
  status: fields({ conditions: conditions() }),
}));

export const RUNTIME_CLASSES = defineKind('node.k8s.io/v1', 'runtimeClasses', () => ({ handler: text }));
