/**
 * Read-backs of a node's Kubernetes and cluster settings. They read the config that Talos derives for each component; Talos restarts the
 * component when that changes.
 */
import { mapAt, textAt, textsAt, valueAt, type ConfigRecord } from '../../talos/effective/accessors.ts';
import { canonicalCidr } from './links.ts';
import {
  expectSwitch,
  expectValue,
  specOf,
  specsOf,
  type Expectation,
  type LiveType,
  type ReadBack,
} from './read-back.ts';

const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

export const clusterName: ReadBack = {
  reads: ['Infos'],
  expectations: onControlPlanes(({ legacy, one, has }) =>
    // Talos 1.14 has this resource only for a cluster with an id.
    !has('DiscoveryIdentityConfig') && !textAt(legacy, 'cluster', 'id')
      ? []
      : expectValue(
          'cluster name',
          textAt(legacy, 'cluster', 'clusterName') ?? textAt(one('KubeClusterConfig'), 'clusterName'),
          (live) => textAt(specOf(live, 'Infos', 'current'), 'clusterName'),
        ),
  ),
};

export const endpoint: ReadBack = {
  reads: ['APIServerConfigs'],
  expectations: onControlPlanes(({ effective }) =>
    expectValue('endpoint', effective.kubernetes.endpoint, (live) =>
      textAt(specOf(live, 'APIServerConfigs', 'kube-apiserver'), 'controlPlaneEndpoint'),
    ),
  ),
};

export const ranges: ReadBack = {
  reads: ['ControllerManagerConfigs'],
  expectations: onControlPlanes(({ legacy, one }) =>
    ['pod', 'service'].flatMap((kind) => {
      const wanted = [mapAt(legacy, 'cluster', 'network'), one('KubeNetworkConfig')].flatMap((network) =>
        textsAt(network, `${kind}Subnets`),
      );
      return expectValue(`${kind} network`, wanted.map(canonicalCidr).join(', '), (live) =>
        textsAt(specOf(live, 'ControllerManagerConfigs', 'kube-controller-manager'), `${kind}CIDRs`)
          .map(canonicalCidr)
          .join(', '),
      );
    }),
  ),
};

export const domain: ReadBack = {
  reads: ['KubeletSpecs'],
  expectations: ({ legacy, one, effective }) =>
    expectValue(
      'cluster domain',
      textAt(effective.kubernetes.parts.kubelet.config, 'clusterDomain') ??
        textAt(legacy, 'cluster', 'network', 'dnsDomain') ??
        textAt(one('KubeNetworkConfig'), 'dnsDomain'),
      (live) => textAt(specOf(live, 'KubeletSpecs', 'kubelet'), 'config', 'clusterDomain'),
    ),
};

export const kubeProxy: ReadBack = {
  reads: ['BootstrapManifestsConfigs'],
  expectations: onControlPlanes(({ legacy, has, effective }) =>
    // Skip a config with neither KubeProxyConfig nor `cluster.proxy`, since the default then depends on the Talos version.
    has('KubeProxyConfig') || valueAt(legacy, 'cluster', 'proxy') !== undefined
      ? expectSwitch('kube-proxy', effective.kubernetes.kubeProxy, (live) =>
          valueAt(specOf(live, 'BootstrapManifestsConfigs', 'manifests'), 'proxyEnabled'),
        )
      : [],
  ),
};

/** Reads KubePrismConfigs, since KubePrismStatuses keeps the old port until KubePrism's health changes (siderolabs/talos k8s/kubeprism.go). */
export const kubePrism: ReadBack = {
  reads: ['KubePrismConfigs'],
  expectations({ legacy, one, effective }) {
    const port = valueAt(legacy, 'machine', 'features', 'kubePrism', 'port') || one('KubePrismConfig')['port'] || 7445;
    return expectValue('KubePrism', effective.kubernetes.kubePrism ? `port ${Number(port)}` : 'off', (live) => {
      const [spec] = specsOf(live, 'KubePrismConfigs');
      return spec === undefined ? 'off' : `port ${Number(valueAt(spec, 'port'))}`;
    });
  },
};

/** Reads `registryServiceEnabled`, because `discoveryEnabled` is always false in Talos 1.14. */
export const discovery: ReadBack = {
  reads: ['DiscoveryConfigs'],
  expectations: ({ legacy, effective }) =>
    valueAt(legacy, 'cluster', 'discovery', 'registries', 'service', 'disabled') === true
      ? []
      : expectSwitch('discovery service', effective.discovery, (live) =>
          valueAt(specOf(live, 'DiscoveryConfigs', 'cluster'), 'registryServiceEnabled'),
        ),
};

export const kubeSpan: ReadBack = {
  reads: ['KubeSpanConfigs'],
  expectations: ({ effective }) =>
    expectSwitch('KubeSpan', effective.kubeSpan, (live) =>
      valueAt(specOf(live, 'KubeSpanConfigs', 'kubespan'), 'enabled'),
    ),
};

export const labels: ReadBack = {
  reads: ['NodeLabelSpecs'],
  expectations: ({ effective }) => nodeKeys('label', 'NodeLabelSpecs', effective.kubernetes.nodeLabels),
};

export const annotations: ReadBack = {
  reads: ['NodeAnnotationSpecs'],
  expectations: ({ legacy, one }) =>
    nodeKeys('annotation', 'NodeAnnotationSpecs', {
      ...mapAt(legacy, 'machine', 'nodeAnnotations'),
      ...mapAt(one('KubeNodeConfig'), 'annotations'),
    }),
};

/** Compares taints on control planes only. A worker may not change its own taints, so Ichor writes those to the Node. */
export const taints: ReadBack = {
  reads: ['NodeTaintSpecs'],
  expectations: onControlPlanes(({ legacy, one, effective }) => {
    const { [CONTROL_PLANE]: listed, ...others } = {
      ...mapAt(legacy, 'machine', 'nodeTaints'),
      ...mapAt(one('KubeNodeConfig'), 'taints'),
    };
    const isTainted = effective.kubernetes.taintsControlPlane || listed !== undefined;

    return [
      ...expectSwitch(
        'scheduling on the control plane',
        !isTainted,
        (live) => specOf(live, 'NodeTaintSpecs', CONTROL_PLANE) === undefined,
      ),
      ...Object.entries(others).flatMap(([key, taint]) =>
        expectValue(`taint ${key}`, String(taint).replace(/^:/, ''), (live) =>
          ['value', 'effect']
            .map((field) => textAt(specOf(live, 'NodeTaintSpecs', key), field))
            .filter(Boolean)
            .join(':'),
        ),
      ),
    ];
  }),
};

function nodeKeys(word: string, type: LiveType, keys: ConfigRecord): readonly Expectation[] {
  return Object.entries(keys).flatMap(([key, wanted]): readonly Expectation[] =>
    typeof wanted === 'string'
      ? [{ setting: `${word} ${key}`, wanted, running: (live) => textAt(specOf(live, type, key), 'value') }]
      : [],
  );
}

function onControlPlanes(expectations: ReadBack['expectations']): ReadBack['expectations'] {
  return (config) => (config.isControlPlane ? expectations(config) : []);
}
