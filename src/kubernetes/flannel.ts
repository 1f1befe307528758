/** The objects of Talos' flannel, and the record of a migration away from it. */
import { ownerOf } from './addons/owner.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer } from './port.ts';
import { getRecord, putRecord, RECORDS } from './records.ts';

export const FLANNEL_AGENT = 'DaemonSet kube-system/kube-flannel';

const namespace = 'kube-system';
const RBAC = 'rbac.authorization.k8s.io/v1';

/** From siderolabs/talos k8stemplates/flannel.go. */
const OBJECTS: readonly ObjectAddress[] = [
  { apiVersion: 'apps/v1', plural: 'daemonsets', namespace, name: 'kube-flannel' },
  { apiVersion: 'v1', plural: 'configmaps', namespace, name: 'kube-flannel-cfg' },
  { apiVersion: RBAC, plural: 'clusterrolebindings', name: 'flannel' },
  { apiVersion: RBAC, plural: 'clusterroles', name: 'flannel' },
  { apiVersion: 'v1', plural: 'serviceaccounts', namespace, name: 'flannel' },
];

const PROXY: ObjectAddress = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace, name: 'kube-proxy' };

export interface FlannelObject {
  readonly address: ObjectAddress;
  readonly live: LiveObject;
}

/** Leaves out objects that GitOps, Helm or Ichor manages: they are not Talos' any more, and would come back. */
export async function findFlannelObjects(
  server: ObjectServer,
  withProxy: boolean,
  options: KubernetesCallOptions,
): Promise<readonly FlannelObject[]> {
  const found = (withProxy ? [...OBJECTS, PROXY] : OBJECTS).map(async (address) => {
    const live = await server.get(address, options);
    return live !== undefined && ['talos', 'other'].includes(ownerOf(live).kind) ? [{ address, live }] : [];
  });
  return (await Promise.all(found)).flat();
}

/** Counts terminating pods too. A kubelet that reboots before its pod is deleted starts it again. */
export async function countFlannelPods(server: ObjectServer, options: KubernetesCallOptions): Promise<number> {
  const pods = { apiVersion: 'v1', plural: 'pods', namespace, labelSelector: 'k8s-app=flannel' };
  return (await server.list(pods, options)).length;
}

/** Who installs the new CNI. */
export type CniInstaller = 'ichor' | 'user';

/** Undefined unless a migration has begun and not ended. */
export async function readMigration(
  server: ObjectServer,
  options: KubernetesCallOptions,
): Promise<CniInstaller | undefined> {
  const record = await getRecord(server, RECORDS.cniMigration, options);
  if (record === undefined) return undefined;
  return record.data['installer'] === 'ichor' ? 'ichor' : 'user';
}

export function noteMigration(
  server: ObjectServer,
  installer: CniInstaller,
  options: KubernetesCallOptions,
): Promise<void> {
  return putRecord(server, RECORDS.cniMigration, { data: { installer } }, options);
}
