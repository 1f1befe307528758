/**
 * Cordons and uncordons nodes. The same call annotates the Node with the run, so that a later run on any computer can uncordon it after a
 * kill. Nodes cordoned by somebody else stay cordoned.
 */
import { NODES } from '../kinds/cluster.ts';
import { getKind } from '../kinds/kind.ts';
import type { KubernetesCallOptions, KubernetesNode, ObjectServer } from '../port.ts';
import { RECORDS } from '../records.ts';

/** The annotation's value is the Lease holder at the time of the cordon. */
export const CORDONED_BY = RECORDS.cordonedBy.name;
/** Talos uncordons a Node with this annotation when it boots (siderolabs/talos k8s/node_apply.go, ApplyCordoned). */
export const CORDONED_BY_TALOS = 'talos.dev/cordoned';

const nodeAddress = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });

export async function cordonNode(
  objects: ObjectServer,
  name: string,
  holder: string,
  options: KubernetesCallOptions,
): Promise<void> {
  const node = await getKind(objects, NODES, { name }, options);
  if (node === undefined || node.spec.unschedulable) return;

  const patch = { metadata: { annotations: { [CORDONED_BY]: holder } }, spec: { unschedulable: true } };
  await objects.merge(nodeAddress(name), patch, options);
}

/**
 * Uncordons a Node that Ichor has cordoned. If the node was powered off (`isOff`), the cordon stays for Talos to remove at the next boot, since
 * Kubernetes would schedule pods there until it notices the outage.
 */
export async function uncordonNode(
  objects: ObjectServer,
  name: string,
  {
    isOff = false,
    wasLeftToTalos = false,
    ...options
  }: KubernetesCallOptions & { readonly isOff?: boolean; readonly wasLeftToTalos?: boolean },
): Promise<void> {
  const annotations = (await getKind(objects, NODES, { name }, options))?.metadata.annotations ?? {};
  const isOwn = CORDONED_BY in annotations || (wasLeftToTalos && CORDONED_BY_TALOS in annotations);
  if (!isOwn) return;

  const patch = isOff
    ? { metadata: { annotations: { [CORDONED_BY]: null, [CORDONED_BY_TALOS]: 'true' } } }
    : { metadata: { annotations: { [CORDONED_BY]: null, [CORDONED_BY_TALOS]: null } }, spec: { unschedulable: null } };
  await objects.merge(nodeAddress(name), patch, options);
}

/**
 * Has Talos lift Ichor's cordon at the next boot, for a node that may take the API or this process down with it. If the node `staysOff`, the
 * cordon is no longer Ichor's.
 */
export async function uncordonAtBoot(
  objects: ObjectServer,
  name: string,
  { staysOff, ...options }: KubernetesCallOptions & { readonly staysOff: boolean },
): Promise<void> {
  const node = await getKind(objects, NODES, { name }, options);
  if (node?.metadata.annotations[CORDONED_BY] === undefined) return;

  const annotations = { [CORDONED_BY_TALOS]: 'true', ...(staysOff && { [CORDONED_BY]: null }) };
  await objects.merge(nodeAddress(name), { metadata: { annotations } }, options);
}

/** True if the user set the cordon, so neither Ichor nor Talos will remove it. */
export function isCordonedByUser({ unschedulable, annotations }: KubernetesNode): boolean {
  return unschedulable && !(CORDONED_BY in annotations) && !(CORDONED_BY_TALOS in annotations);
}
