/** Gathers the few settings of a machine config that Talos also shows to os:reader. */
import * as z from 'zod';
import { hostAndPort } from '../../base/listen.ts';
import type { KubernetesTarget } from '../../kubernetes/port.ts';
import type { CallOptions, TalosNodeSession } from '../../talos-api/port.ts';
import { defineKind, readAll, readOne, text } from '../../talos-api/resources/kind.ts';
import { staticPodStatusKind } from '../../talos-api/resources/kubernetes.ts';
import { machineTypeKind } from '../../talos-api/resources/machine.ts';

const clusterNameKind = defineKind({
  namespace: 'cluster',
  type: 'Infos.cluster.talos.dev',
  id: 'current',
  schema: z.object({ clusterName: text }),
  map: ({ clusterName }) => clusterName,
});

/**
 * The node's role, the cluster's name and the version of Kubernetes, in the form of a machine config, so that the same code can list the nodes
 * for a reader and for an admin. No rule may judge the outline: every other setting is unknown, and not at its default.
 */
export async function readConfigOutline(
  session: TalosNodeSession,
  { host, port }: KubernetesTarget,
  options: CallOptions,
): Promise<string> {
  const [type, clusterName, pods] = await Promise.all([
    readOne(session, machineTypeKind, undefined, options),
    readOne(session, clusterNameKind, undefined, options),
    readAll(session, staticPodStatusKind, options),
  ]);
  const apiServer = pods.find(({ id }) => id.startsWith('kube-system/kube-apiserver'));

  return JSON.stringify({
    version: 'v1alpha1',
    machine: { type: type === 'unknown' ? undefined : type, kubelet: { image: apiServer?.image } },
    cluster: { clusterName, controlPlane: { endpoint: `https://${hostAndPort(host, port)}` } },
  });
}
