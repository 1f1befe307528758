/** A Kubernetes API with nothing in it, for tests that give it what they need. */
import type { KubernetesSession } from '../../src/kubernetes/port.ts';

const none = async (): Promise<readonly never[]> => [];
const nothing = async (): Promise<undefined> => undefined;
const refused = (): Promise<never> => Promise.reject(new Error('this Kubernetes API takes no writes'));

export const EMPTY_KUBERNETES: KubernetesSession = {
  target: { host: '10.0.4.101', port: 6443 },
  version: async () => 'v1.36.3',
  bornAt: async () => 0,
  ready: nothing,
  nodes: none,
  events: none,
  pods: none,
  deployments: none,
  daemonSets: none,
  runtimeClasses: none,
  storageClasses: none,
  longhornNodes: none,
  kubeletHealthy: nothing,
  isAllowed: async () => true,
  podLog: async () => '',
  configMap: nothing,
  lease: nothing,
  writeLease: nothing,
  deleteLease: nothing,
  objects: {
    apiVersions: none,
    kinds: none,
    list: none,
    get: nothing,
    apply: refused,
    patch: refused,
    merge: refused,
    evict: refused,
    remove: nothing,
  },
  close: () => undefined,
  [Symbol.dispose]() {
    this.close();
  },
};
