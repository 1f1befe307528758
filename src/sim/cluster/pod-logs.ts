/** Pod logs, both from the kubelet's API and as files on the node. Logs are empty, except for pods that render a Helm chart. */
import { gzipSync } from 'node:zlib';
import { at, listAt, textAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { helmArgsOf, helmOutput } from './helm.ts';

/** Serves a pod's log or the kubelet's health. Returns undefined for other paths, and for an unscheduled pod. */
export function answerKubeletRequest(
  snapshot: ClusterSnapshot,
  pathname: string,
): { readonly text: string } | { readonly failure: string } | undefined {
  const [, namespace, name] = /^\/api\/v1\/namespaces\/([^/]+)\/pods\/([^/]+)\/log$/.exec(pathname) ?? [];
  const [, proxied] = /^\/api\/v1\/nodes\/([^/]+)\/proxy\/healthz$/.exec(pathname) ?? [];
  if (name === undefined && proxied === undefined) return undefined;

  const pod = storedObjects(snapshot, 'Pod').find(
    ({ metadata }) => metadata.name === name && metadata.namespace === namespace,
  );
  const node = snapshot.cluster.kubernetes.nodes[proxied ?? textAt(pod, 'spec', 'nodeName') ?? ''];
  if (node === undefined) return undefined;
  if (pod === undefined && !node.isKubeletUp)
    return { failure: `dial tcp ${node.addresses[0]}:10250: connect: connection refused` };
  if (hasServingCertificate(snapshot, node.machine))
    return { text: pod === undefined ? 'ok' : `${podLogLines(pod).join('\n')}\n` };

  return {
    failure: `Get "https://${node.addresses[0] ?? name}:10250/containerLogs": remote error: tls: internal error`,
  };
}

/** The content of the node's log file at this path, in CRI log format. */
export function logFile(snapshot: ClusterSnapshot, node: string, path: string): string | undefined {
  const pod = storedObjects(snapshot, 'Pod').find((one) => {
    const { namespace = '', name, uid } = one.metadata;
    const container = textAt(listAt(one, 'spec', 'containers')[0], 'name') ?? '';
    return (
      textAt(one, 'spec', 'nodeName') === node &&
      path === `/var/log/pods/${namespace}_${name}_${String(uid)}/${container}/0.log`
    );
  });
  const time = new Date(snapshot.now).toISOString();
  const entries = (line: string): readonly string[] =>
    (line.match(CHUNK) ?? ['']).map(
      (chunk, index, all) => `${time} stdout ${index === all.length - 1 ? 'F' : 'P'} ${chunk}\n`,
    );

  return pod && podLogLines(pod).flatMap(entries).join('');
}

/** containerd splits lines at 16 KiB. The limit is lower here, so that the short stand-in logs are split too. */
const CHUNK = /.{1,128}/g;

/** A kubelet that requests its serving certificate from the cluster must wait for a CSR approver. The approver needs the pod network. */
function hasServingCertificate(snapshot: ClusterSnapshot, machine: string): boolean {
  const { extraArgs, rest } = snapshot.world.machines[machine]?.run?.config?.facts.kubelet ?? {};
  const requestsCertificate =
    extraArgs?.['rotate-server-certificates'] === 'true' ||
    ['extraConfig', 'config'].some((key) => at(rest, key, 'serverTLSBootstrap') === true);
  const hasApprover = storedObjects(snapshot, 'Deployment').some(({ metadata }) => metadata.name.includes('approver'));
  return !requestsCertificate || (hasApprover && snapshot.cluster.kubernetes.cniInstalledAt !== undefined);
}

function podLogLines(pod: KubernetesObject): readonly string[] {
  const args = helmArgsOf(pod);
  return args?.[0] === 'template' ? [gzipSync(helmOutput(args, {})).toString('base64')] : [];
}
