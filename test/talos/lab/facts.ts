/** Questions to the witness that several scenarios have. */
import { expect } from 'vitest';
import { assertHealthy, COMPONENTS, jsonOf } from '../shared/facts.ts';
import { at, isReady, listAt } from './fields.ts';
import type { Lab } from './lab.ts';

export { at, COMPONENTS, isReady, jsonOf, listAt };

export function nodeObject({ witness }: Lab, node: string): Promise<unknown> {
  return witness.get(`/api/v1/nodes/${node}`);
}

/** The spec of one resource. `kind` is `NAMESPACE/TYPE`. */
export async function specOf({ witness }: Lab, node: string, kind: string, id: string): Promise<unknown> {
  const [namespace = '', type = ''] = kind.split('/');
  return (await witness.resources(node, namespace, type)).find((resource) => resource.id === id)?.spec;
}

/** The text of the config that the node runs. */
export async function configOf(lab: Lab, node: string): Promise<string> {
  return String(await specOf(lab, node, 'config/MachineConfigs.config.talos.dev', 'v1alpha1'));
}

/** The container of a static pod, once the kubelet runs the very pod that Talos has made and it is Ready. */
export async function runningContainer(lab: Lab, node: string, component: string): Promise<unknown> {
  const made = await specOf(lab, node, 'k8s/StaticPods.kubernetes.talos.dev', component);
  const version = ['metadata', 'annotations', 'talos.dev/config-version'];

  // The pod's mirror in the API follows some seconds later.
  await lab.eventually(async () => {
    const mirror = await lab.witness.get(`/api/v1/namespaces/kube-system/pods/${component}-${node}`);
    expect({ version: at(mirror, ...version), isReady: isReady(mirror) }).toEqual({
      version: at(made, ...version),
      isReady: true,
    });
  });

  return at(made, 'spec', 'containers', 0);
}

export function expectHealthy({ witness, nodes, controlPlanes, file }: Lab): Promise<void> {
  return assertHealthy(witness, { nodes, controlPlanes, kubernetes: file.kubernetes });
}

/** The nodes that run a ready DNS pod, sorted. */
export async function dnsNodes({ witness }: Lab): Promise<readonly string[]> {
  const listed = await witness.get('/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dkube-dns');
  const pods = listAt(listed, 'items').filter((pod) => isReady(pod) && !at(pod, 'metadata', 'deletionTimestamp'));
  return [...new Set(pods.map((pod) => String(at(pod, 'spec', 'nodeName'))))].toSorted();
}

export function configMapPath(name: string): string {
  return `/api/v1/namespaces/default/configmaps/${name}`;
}

export function configMap(name: string, value = 'written'): object {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'default' }, data: { value } };
}
