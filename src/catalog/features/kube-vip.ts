/**
 * kube-vip, rather than Talos, announces the control planes' VIP. Each pod uses its local API server, because the VIP is down until kube-vip
 * runs. As a result, a control plane whose API server fails loses the VIP.
 */
import { addonInstallOptions, type FeatureAddon } from './addon.ts';
import { lanAddresses } from './documents.ts';
import type { FeatureDefinition, FeatureDocument, FeatureUse } from './feature.ts';
import { textOption } from './options.ts';

const VERSION = '1.2.3';
const NAMESPACE = 'kube-system';
/** These names match kube-vip's upstream manifests, so applying the manifests later replaces Ichor's objects instead of duplicating them. */
const NAMES = { account: 'kube-vip', role: 'system:kube-vip-role', binding: 'system:kube-vip-binding' } as const;
const DAEMON_SET = 'kube-vip-ds';
const LABELS = { 'app.kubernetes.io/name': DAEMON_SET };

export const KUBE_VIP: FeatureDefinition = {
  name: 'kube-vip',
  title: 'kube-vip announces the VIP of the control planes, in place of Talos',
  options: {
    link: { kind: 'text', brief: 'the link that gets the VIP; the one with the default route by default' },
  },
  config: ({ node, cluster }) => ({
    // Talos excludes only its own VIP when it picks the node address, so kube-vip's must be excluded here.
    documents:
      node.role === 'controlplane' && cluster.vip !== undefined ? lanAddresses(node, cluster.subnet, cluster.vip) : [],
  }),
  mergesLast: true,
  checks: ({ options, node }) => {
    const link = textOption(options, 'link');
    return [
      ...(link === undefined || node.role === 'worker' ? [] : [{ kind: 'link', prefix: link } as const]),
      { kind: 'pods', namespace: NAMESPACE, selector: `app.kubernetes.io/name=${DAEMON_SET}` },
    ];
  },
  addon: ([use]) => addonOf(use),
  files: ([use]) =>
    use === undefined
      ? []
      : objectsOf(use).map((document) => ({
          name: `${String(document['kind']).toLowerCase()}.yaml`,
          use: 'for the VIP of the control planes',
          document,
        })),
  inCluster: 'kube-vip on every control plane; until it runs, no node holds the VIP',
  removal: [
    'Remove kube-vip first. The control plane config then enables Talos’s own VIP; the address is unreachable for a few seconds.',
  ],
  notes: [
    'The address is `network.vip`. It requires a layer 2 link, so it does not work on a tailnet.',
    'kube-vip is installed before the pod network, as soon as the first API server answers. Nodes do not need the VIP until then.',
  ],
  source: 'https://github.com/kube-vip/kube-vip',
};

function addonOf(use: FeatureUse): FeatureAddon {
  const { vip = '' } = use.cluster;
  return {
    version: VERSION,
    namespace: NAMESPACE,
    needsNoNetwork: true,
    objects: objectsOf(use),
    proof: {
      what: `every node reaches the API server at ${vip}`,
      scripts: [
        `tries=0
until nc -z -w 3 ${vip} 6443; do
  tries=$((tries + 1))
  [ $tries -lt 10 ] || { echo "${vip} does not answer on port 6443 from this node"; exit 1; }
  sleep 1
done`,
      ],
      spec: { hostNetwork: true },
    },
  };
}

function objectsOf(use: FeatureUse): readonly FeatureDocument[] {
  const rbac = 'rbac.authorization.k8s.io';
  const rule = (group: string, resources: readonly string[], verbs: readonly string[]): FeatureDocument => ({
    apiGroups: [group],
    resources,
    verbs,
  });

  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: NAMES.account, namespace: NAMESPACE } },
    {
      apiVersion: `${rbac}/v1`,
      kind: 'ClusterRole',
      metadata: { name: NAMES.role },
      // Only the permissions for leader election, since Service load balancing is off.
      rules: [
        rule('', ['nodes'], ['list', 'get', 'watch']),
        rule('coordination.k8s.io', ['leases'], ['list', 'get', 'watch', 'update', 'create']),
      ],
    },
    {
      apiVersion: `${rbac}/v1`,
      kind: 'ClusterRoleBinding',
      metadata: { name: NAMES.binding },
      roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: NAMES.role },
      subjects: [{ kind: 'ServiceAccount', name: NAMES.account, namespace: NAMESPACE }],
    },
    daemonSet(use),
  ];
}

function daemonSet({ options, cluster: { vip = '' } }: FeatureUse): FeatureDocument {
  const link = textOption(options, 'link');
  const environment = {
    address: vip,
    port: '6443',
    vip_arp: 'true',
    cp_enable: 'true',
    cp_namespace: NAMESPACE,
    vip_leaderelection: 'true',
    vip_leasename: 'plndr-cp-lock',
    vip_leaseduration: '15',
    vip_renewdeadline: '10',
    vip_retryperiod: '2',
    ...(link === undefined ? {} : { vip_interface: link }),
    // Use the local API server, because the Service may need the pod network.
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: '6443',
  };

  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: DAEMON_SET, namespace: NAMESPACE, labels: LABELS },
    spec: {
      selector: { matchLabels: LABELS },
      template: {
        metadata: { labels: LABELS },
        spec: {
          serviceAccountName: NAMES.account,
          hostNetwork: true,
          priorityClassName: 'system-node-critical',
          nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
          tolerations: [{ operator: 'Exists' }],
          containers: [
            {
              name: 'kube-vip',
              image: `ghcr.io/kube-vip/kube-vip:v${addonInstallOptions(options)?.version?.replace(/^v/, '') ?? VERSION}`,
              // Disable metrics, which would be exposed to the whole network.
              args: ['manager', '--prometheusHTTPServer='],
              env: [
                ...Object.entries(environment).map(([name, value]) => ({ name, value })),
                { name: 'vip_nodename', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } },
              ],
              securityContext: { capabilities: { add: ['NET_ADMIN', 'NET_RAW'], drop: ['ALL'] } },
            },
          ],
        },
      },
    },
  };
}
