/** The Talos API deletes no files, so a pod has to. */
import { conditional, type RemedyCommand } from '../remedy.ts';

/** The pod needs no CNI. Its priority makes a kubelet with DiskPressure admit it, and kube-system allows its privileges. */
export function removeHostFile(nodeName: string, path: string, image = 'busybox'): RemedyCommand {
  const container = {
    name: 'rm',
    image,
    command: ['rm', `/host${path}`],
    securityContext: { privileged: true },
    volumeMounts: [{ name: 'host', mountPath: '/host' }],
  };
  const spec = {
    nodeName,
    hostNetwork: true,
    priorityClassName: 'system-node-critical',
    containers: [container],
    volumes: [{ name: 'host', hostPath: { path: '/' } }],
  };

  return conditional(
    'kubectl -n kube-system run rm --rm --attach --restart=Never --image',
    image,
    '--overrides',
    JSON.stringify({ spec }),
  );
}
