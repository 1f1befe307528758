/**
 * Stand-ins for add-on charts and manifests. The workloads have the real names, honour the same placement values, and mount the volume that
 * identifies a CNI. Their effects on nodes are not simulated.
 */
import { stringify } from 'yaml';
import { listAt, textAt, treeAt, type Tree } from '../machine/tree.ts';

/** Returns the stand-in manifests for an add-on, given its release name (such as `cilium`) or its manifest URL. */
export function standInManifests(releaseOrUrl: string, namespace: string, values: Tree = {}, version = ''): string {
  if (releaseOrUrl.includes('tigera-operator')) return documents(calico());
  if (releaseOrUrl === 'argocd' || namespace === 'argocd') return argoCdStandIn(releaseOrUrl, namespace, values);
  if (releaseOrUrl.includes('fluxcd')) return documents(flux());
  if (releaseOrUrl === 'cilium') return documents(cilium(namespace, values, version));

  const feature = Object.entries(FEATURES).find(([word]) => releaseOrUrl.includes(word));
  if (feature !== undefined) return documents(feature[1](namespace, values));

  const name = /([a-z0-9-]+)(?:\.ya?ml)?$/.exec(releaseOrUrl)?.[1] ?? 'agent';
  return documents([agent(name, namespace)]);
}

/** As in the real chart, the workloads are named after the release, while the ConfigMaps and CRDs have the same names in every release. */
export function argoCdStandIn(release: string, namespace: string, values: Tree): string {
  const name = textAt(values, 'nameOverride') ?? 'argocd';
  const prefix = textAt(values, 'fullnameOverride') || (release.includes(name) ? release : `${release}-${name}`);
  const labels = { 'app.kubernetes.io/part-of': 'argocd', 'app.kubernetes.io/instance': release };

  return documents([
    ...['Application', 'ApplicationSet'].map((kind) => definition('argoproj.io/v1alpha1', kind)),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'argocd-cm', namespace, labels } },
    ...['application-controller', 'server'].map((component) =>
      deployment(`${prefix}-${component}`, namespace, { ...labels, 'app.kubernetes.io/component': component }),
    ),
  ]);
}

/** API groups whose operators create their own CRDs at startup. */
const OPERATOR_CRD_GROUPS = /^(?:cilium\.io|(?:crd\.)?projectcalico\.org)\//;

/** Adds the objects that a real manifest's operators would create, since operators do not run here. */
export function withOperators(objects: readonly Tree[]): readonly unknown[] {
  const defined = new Set(objects.map((object) => textAt(object, 'spec', 'names', 'kind')));
  const kinds = new Map(
    objects.flatMap((object) => {
      const api = textAt(object, 'apiVersion') ?? '';
      const kind = textAt(object, 'kind') ?? '';
      const scope = textAt(object, 'metadata', 'namespace') === undefined ? 'Cluster' : 'Namespaced';
      return OPERATOR_CRD_GROUPS.test(api) ? [[kind, definition(api, kind, scope)] as const] : [];
    }),
  );
  const hasTigera = objects.some(
    (object) => object['kind'] === 'Deployment' && textAt(object, 'metadata', 'name') === 'tigera-operator',
  );
  const made = [...kinds.values(), ...(hasTigera ? calico() : [])];

  return [...objects, ...made.filter((one) => !defined.has(textAt(one, 'spec', 'names', 'kind') ?? ''))];
}

/** Stand-in builders, keyed by a word in the release name or manifest URL. */
const FEATURES: Readonly<Record<string, (namespace: string, values: Tree) => readonly unknown[]>> = {
  'kubelet-serving-cert-approver': (namespace) => [deployment('kubelet-serving-cert-approver', namespace)],
  'metrics-server': (namespace) => [deployment('metrics-server', namespace)],
  'local-path': localPath,
  // Includes the device plugin that the operator would create.
  'amd-gpu-operator': (namespace) => [
    deployment('amd-controller-manager', namespace),
    daemonSet('default-device-plugin', namespace, {
      nodeSelector: { 'feature.node.kubernetes.io/amd-gpu': 'true' },
      tolerations: [{ operator: 'Exists' }],
      containers: [{ name: 'plugin', image: 'rocm/k8s-device-plugin:simulated' }],
    }),
  ],
  'gpu-operator': (namespace, values) => [
    deployment('gpu-operator', namespace),
    definition('nvidia.com/v1', 'ClusterPolicy', 'Cluster', 'clusterpolicies'),
    {
      apiVersion: 'nvidia.com/v1',
      kind: 'ClusterPolicy',
      metadata: { name: 'cluster-policy' },
      spec: { toolkit: treeAt(values, 'toolkit'), cdi: treeAt(values, 'cdi') },
    },
  ],
  'nvidia-device-plugin': (namespace, values) => [
    daemonSet('nvidia-device-plugin', namespace, placementFromValues(values)),
    // The chart always creates this DaemonSet, though few clusters have matching nodes.
    daemonSet('nvidia-device-plugin-mps-control-daemon', namespace, {
      ...placementFromValues(values),
      nodeSelector: { 'nvidia.com/mps.capable': 'true' },
    }),
  ],
  'tailscale-operator': (namespace) => [deployment('operator', namespace)],
  'proxmox-csi': (namespace, values) => [
    deployment(
      'proxmox-csi-plugin-controller',
      namespace,
      { 'app.kubernetes.io/name': 'proxmox-csi-plugin' },
      placementFromValues(values),
    ),
    daemonSet('proxmox-csi-plugin-node', namespace, placementFromValues(values['node'])),
    storageClass('proxmox', 'csi.proxmox.sinextra.dev', {
      storage: textAt(listAt(values, 'storageClass')[0], 'storage'),
    }),
  ],
  longhorn,
};

/** The Longhorn stand-in. It includes no StorageClass, because Longhorn's driver creates that. */
function longhorn(namespace: string, values: Tree): readonly unknown[] {
  const placementOf = (valuesKey: string): Tree =>
    placementFromValues({ ...treeAt(values, 'global'), ...treeAt(values, valuesKey) });
  const settings = { metadata: { name: 'longhorn-storageclass', namespace }, data: { 'storageclass.yaml': '' } };

  return [
    definition('longhorn.io/v1beta2', 'Setting'),
    daemonSet('longhorn-manager', namespace, placementOf('longhornManager')),
    deployment('longhorn-driver-deployer', namespace, undefined, placementOf('longhornDriver')),
    { apiVersion: 'v1', kind: 'ConfigMap', ...settings },
  ];
}

/** Reads tolerations and the node selector from chart values. By default, a chart has neither. */
function placementFromValues(values: unknown): Tree {
  return { tolerations: listAt(values, 'tolerations'), nodeSelector: treeAt(values, 'nodeSelector') };
}

function storageClass(name: string, provisioner: string, parameters?: Tree): unknown {
  return { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', metadata: { name }, provisioner, parameters };
}

/** The CRDs and the agent that Calico's operator would create. */
function calico(): readonly unknown[] {
  const kinds = ['Installation', 'APIServer'].map((kind) => definition('operator.tigera.io/v1', kind, 'Cluster'));
  return [namespaceNamed('calico-system'), ...kinds, agent('calico-node', 'calico-system')];
}

export function fluxDefinitions(): readonly unknown[] {
  return [
    definition('source.toolkit.fluxcd.io/v1', 'GitRepository', 'Namespaced', 'gitrepositories'),
    definition('kustomize.toolkit.fluxcd.io/v1', 'Kustomization'),
  ];
}

function flux(): readonly unknown[] {
  return [
    namespaceNamed('flux-system'),
    ...fluxDefinitions(),
    controller('flux', 'kustomize-controller', 'flux-system'),
  ];
}

function localPath(): readonly unknown[] {
  const namespace = 'local-path-storage';
  const settings = { metadata: { name: 'local-path-config', namespace }, data: { 'config.json': '{}' } };

  return [
    namespaceNamed(namespace),
    deployment('local-path-provisioner', namespace),
    { apiVersion: 'v1', kind: 'ConfigMap', ...settings },
    storageClass('local-path', 'rancher.io/local-path'),
  ];
}

function namespaceNamed(name: string): unknown {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name } };
}

export function definition(
  api: string,
  kind: string,
  scope = 'Namespaced',
  plural = `${kind.toLowerCase()}s`,
): unknown {
  const [group = '', version = ''] = api.split('/');
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope,
      names: { kind, plural, singular: kind.toLowerCase() },
      versions: [{ name: version, served: true, storage: true }],
    },
  };
}

/** A GitOps controller's Deployment, with the labels of the real manifests. */
export function controller(tool: string, component: string, namespace: string): unknown {
  const labels = { 'app.kubernetes.io/part-of': tool, 'app.kubernetes.io/component': component };
  return deployment(component, namespace, labels);
}

export function deployment(
  name: string,
  namespace: string,
  labels: Readonly<Record<string, string>> = { app: name, 'k8s-app': name },
  place: Tree = {},
): unknown {
  const spec = { ...place, containers: [{ name, image: `example.org/${name}:simulated` }] };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace, labels },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

function daemonSet(name: string, namespace: string, spec: object = {}): unknown {
  const labels = { app: name, 'k8s-app': name };
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name, namespace, labels },
    spec: {
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          containers: [{ name: 'agent', image: `example.org/${name}:simulated` }],
          ...spec,
        },
      },
    },
  };
}

/** The Cilium stand-in. As in the real chart, a new value changes only the ConfigMap, and a new version changes the agents' image. */
function cilium(namespace: string, values: Tree, version: string): readonly unknown[] {
  const metadata = { name: 'cilium-config', namespace };
  const data = Object.fromEntries(Object.entries(values).map(([key, value]) => [key, JSON.stringify(value)]));
  const volume = { name: 'config', configMap: { name: metadata.name } };
  const containers = [{ name: 'agent', image: `example.org/cilium:simulated${version}` }];

  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data },
    agent('cilium', namespace, [volume], { containers, nodeSelector: values['nodeSelector'] }),
  ];
}

function agent(name: string, namespace: string, volumes: readonly Tree[] = [], more: Tree = {}): unknown {
  return daemonSet(name, namespace, {
    ...more,
    hostNetwork: true,
    tolerations: [{ operator: 'Exists' }],
    volumes: [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }, ...volumes],
  });
}

export function documents(objects: readonly unknown[]): string {
  return objects.map((object) => `---\n${stringify(object)}`).join('');
}
