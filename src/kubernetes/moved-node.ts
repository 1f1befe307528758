/**
 * Records an address change on the Node before it happens. Afterwards nothing else shows that host-network pods still use the old address, and
 * that the node must reboot.
 */
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

const MOVES_FROM = RECORDS.movesFrom.name;

export interface PreviousAddress {
  readonly address: string;
  /** The id of the boot in which the address was changed. */
  readonly bootId: string;
}

const nodeAddress = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });

/** Undefined if the annotation is missing or malformed. */
export function parsePreviousAddress(annotations: Readonly<Record<string, string>>): PreviousAddress | undefined {
  const [address, bootId, ...more] = (annotations[MOVES_FROM] ?? '').split(' ');
  return address === undefined || bootId === undefined || more.length > 0 ? undefined : { address, bootId };
}

/** An undefined `place` removes the annotation. */
export async function recordPreviousAddress(
  objects: ObjectServer,
  name: string,
  place: PreviousAddress | undefined,
  options: KubernetesCallOptions,
): Promise<void> {
  const value = place === undefined ? null : `${place.address} ${place.bootId}`;
  await objects.merge(nodeAddress(name), { metadata: { annotations: { [MOVES_FROM]: value } } }, options);
}

/**
 * Restarts the node's kube-proxy, and removes the record. Call it once the Node has its new address: kube-proxy serves NodePorts only at
 * the address that the Node had when it started, and after a boot it can start before the kubelet has reported.
 */
export async function completeMove(objects: ObjectServer, name: string, options: KubernetesCallOptions): Promise<void> {
  const pods = { apiVersion: 'v1', plural: 'pods', namespace: 'kube-system' };
  const proxies = { ...pods, labelSelector: 'k8s-app=kube-proxy', fieldSelector: `spec.nodeName=${name}` };
  for (const { metadata } of await objects.list(proxies, options))
    await objects.remove({ ...pods, name: metadata.name }, metadata.uid, options);
  await recordPreviousAddress(objects, name, undefined, options);
}
