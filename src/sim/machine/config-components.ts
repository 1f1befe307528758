/** Reads the settings of the kubelet and the control plane components, from v1alpha1 or from the config documents of Talos 1.14. */
import type { Component } from './component-config.ts';
import { at, textMapAt, treeAt, type Tree } from './tree.ts';

export interface DesiredComponent {
  readonly extraArgs: Readonly<Record<string, string>>;
  /** All other settings that restart the component when changed: environment, volumes, resources, config files. */
  readonly rest: Tree;
}

export interface DesiredComponents {
  readonly kubelet: DesiredComponent;
  readonly components: Readonly<Record<Component, DesiredComponent>>;
}

type Kind = (name: string) => Tree | undefined;

export function desiredComponents(legacy: Tree | undefined, kind: Kind): DesiredComponents {
  const cluster = treeAt(legacy, 'cluster');
  const kubePrism = at(legacy, 'machine', 'features', 'kubePrism') ?? kind('KubePrismConfig');
  const endpoint = at(cluster, 'controlPlane', 'endpoint') ?? at(kind('KubeClusterConfig'), 'endpoint');

  return {
    kubelet: desiredComponent(treeAt(legacy, 'machine', 'kubelet'), kind('KubeletConfig'), {
      // The kubelet reaches the API server through KubePrism or the endpoint (siderolabs/talos secrets/kubelet.go).
      server: kubePrism ?? endpoint,
      schedules: at(cluster, 'allowSchedulingOnControlPlanes'),
      credentials: kind('KubeCredentialProviderConfig'),
      nodeIP: at(kind('KubeNodeConfig'), 'nodeIP'),
    }),
    components: {
      'kube-apiserver': desiredComponent(treeAt(cluster, 'apiServer'), kind('KubeAPIServerConfig'), {
        admission: kind('KubeAdmissionControlConfig'),
        audit: kind('KubeAuditPolicyConfig'),
        authentication: kind('KubeAuthenticationConfig'),
        authorizer: kind('KubeAuthorizerConfig'),
      }),
      'kube-controller-manager': desiredComponent(
        treeAt(cluster, 'controllerManager'),
        kind('KubeControllerManagerConfig'),
      ),
      'kube-scheduler': desiredComponent(treeAt(cluster, 'scheduler'), kind('KubeSchedulerConfig')),
    },
  };
}

function desiredComponent(legacy: Tree, document: Tree | undefined, besides: Tree = {}): DesiredComponent {
  const { image: _, extraArgs: __, ...own } = { ...legacy, ...document };
  const filled = Object.entries({ ...own, ...besides }).filter(([, value]) => value !== undefined);
  return {
    extraArgs: { ...textMapAt(legacy, 'extraArgs'), ...textMapAt(document, 'extraArgs') },
    rest: Object.fromEntries(filled),
  };
}
