/**
 * Talos' bootstrap manifests: flannel, kube-proxy and CoreDNS at each minor's image versions, plus the config's inline manifests. Service
 * accounts, roles and kubelet tokens are left out (siderolabs/talos k8s/manifest.go and its templates).
 */
import type { ConfigFacts } from '../machine/config.ts';
import { flagAt, type Tree } from '../machine/tree.ts';
import type { TalosVersion } from '../versions.ts';

export interface BootstrapManifest {
  /** For example `10-kube-proxy`. Talos applies manifests in id order. */
  readonly id: string;
  readonly objects: readonly Tree[];
}

const VERSIONS: Readonly<Record<number, { readonly flannel: string; readonly coreDns: string }>> = {
  11: { flannel: 'v0.27.4', coreDns: 'v1.12.4' },
  12: { flannel: 'v0.27.4', coreDns: 'v1.14.2' },
  13: { flannel: '0.28.8', coreDns: 'v1.14.6' },
  14: { flannel: '0.28.9', coreDns: 'v1.14.6' },
  15: { flannel: 'v0.29.0', coreDns: 'v1.15.0' },
};

/** Cached, since the manifests are needed after every state change. */
const manifestCache = new WeakMap<ConfigFacts, Map<string, readonly BootstrapManifest[]>>();

export function bootstrapManifests(facts: ConfigFacts, version: TalosVersion): readonly BootstrapManifest[] {
  const byVersion = manifestCache.get(facts) ?? new Map<string, readonly BootstrapManifest[]>();
  manifestCache.set(facts, byVersion);
  const manifests = byVersion.get(version.text) ?? buildManifests(facts, version);
  byVersion.set(version.text, manifests);
  return manifests;
}

function buildManifests(facts: ConfigFacts, { minor }: TalosVersion): readonly BootstrapManifest[] {
  const { flannel, coreDns } = VERSIONS[minor] ?? VERSIONS[14] ?? { flannel: '', coreDns: '' };
  return [
    ...(facts.cni === 'flannel' ? [{ id: '05-flannel', objects: flannelObjects(facts, flannel) }] : []),
    ...(facts.hasProxy ? [{ id: '10-kube-proxy', objects: [kubeProxy(facts)] }] : []),
    ...(facts.hasCoreDns ? [{ id: '11-core-dns', objects: coreDnsObjects(facts, coreDns) }] : []),
    ...(hasTalosApiAccess(facts) ? [{ id: '13-talos-service-account-crd', objects: [TALOS_ACCOUNTS] }] : []),
    ...facts.inlineManifests.map((object, index) => ({ id: `99-inline-${index}`, objects: [object] })),
  ];
}

function hasTalosApiAccess({ documents }: ConfigFacts): boolean {
  return documents.some(
    (document) =>
      document['kind'] === 'KubeTalosAPIAccessConfig' ||
      flagAt(document, 'machine', 'features', 'kubernetesTalosAPIAccess', 'enabled') === true,
  );
}

const TALOS_ACCOUNTS: Tree = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'serviceaccounts.talos.dev' },
  spec: {
    group: 'talos.dev',
    scope: 'Namespaced',
    names: { kind: 'ServiceAccount', plural: 'serviceaccounts', singular: 'serviceaccount' },
    versions: [{ name: 'v1alpha1', served: true, storage: true }],
  },
};

const POLICY_ENFORCER = { name: 'kube-network-policies', image: 'registry.k8s.io/networking/kube-network-policies' };

function flannelObjects({ podCidrs, hasFlannelPolicies }: ConfigFacts, version: string): readonly Tree[] {
  const network = JSON.stringify({ Network: podCidrs[0], Backend: { Type: 'vxlan', Port: 4789 } });
  return [
    configMap('kube-flannel-cfg', { 'net-conf.json': network }),
    daemonSet('kube-flannel', 'flannel', {
      image: `ghcr.io/siderolabs/flannel:${version}`,
      volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }],
      sidecars: hasFlannelPolicies === true ? [POLICY_ENFORCER] : [],
    }),
  ];
}

function kubeProxy({ images, podCidrs, proxyArgs }: ConfigFacts): Tree {
  return daemonSet('kube-proxy', 'kube-proxy', {
    image: images.proxy,
    command: [
      '/usr/local/bin/kube-proxy',
      `--cluster-cidr=${podCidrs.join(',')}`,
      ...Object.entries(proxyArgs).map(([name, value]) => `--${name}=${value}`),
    ],
  });
}

function coreDnsObjects({ dnsDomain }: ConfigFacts, version: string): readonly Tree[] {
  const labels = { 'k8s-app': 'kube-dns' };
  const taints = ['node-role.kubernetes.io/control-plane', 'node.cloudprovider.kubernetes.io/uninitialized'];
  const tolerations = taints.map((key) => ({ key, operator: 'Exists', effect: 'NoSchedule' }));
  const container = { name: 'coredns', image: `registry.k8s.io/coredns/coredns:${version}` };

  return [
    configMap('coredns', { Corefile: `.:53 {\n    kubernetes ${dnsDomain} in-addr.arpa ip6.arpa\n}\n` }),
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'coredns', namespace: 'kube-system', labels },
      spec: {
        replicas: 2,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { tolerations, containers: [container] } },
      },
    },
  ];
}

interface DaemonSetOptions {
  readonly sidecars?: readonly Tree[];
  readonly image: string;
  readonly command?: readonly string[];
  readonly volumes?: readonly Tree[];
}

function daemonSet(name: string, app: string, { image, command, volumes, sidecars = [] }: DaemonSetOptions): Tree {
  const labels = { 'k8s-app': app, tier: 'node' };
  const container = { name, image, ...(command === undefined ? {} : { command }) };

  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name, namespace: 'kube-system', labels: { 'k8s-app': app } },
    spec: {
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          hostNetwork: true,
          containers: [container, ...sidecars],
          ...(volumes === undefined ? {} : { volumes }),
        },
      },
    },
  };
}

function configMap(name: string, data: Readonly<Record<string, string | undefined>>): Tree {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'kube-system' }, data };
}
