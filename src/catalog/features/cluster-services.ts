/** In-cluster services that need node settings: metrics, a peer-to-peer image mirror, and log shipping. */
import { byRule } from '../../reference/rules/rules.ts';
import { kubeletArguments, talosDocument } from './documents.ts';
import type { FeatureDefinition } from './feature.ts';
import { textOption, textsOption } from './options.ts';

const GUIDES = 'https://docs.siderolabs.com';

export const METRICS_SERVER: FeatureDefinition = {
  name: 'metrics-server',
  title: 'metrics-server, with verifiable kubelet serving certificates',
  options: {},
  config: ({ node }) => ({ documents: [kubeletArguments(node, { 'rotate-server-certificates': 'true' })] }),
  checks: () => [
    {
      kind: 'pods',
      namespace: 'kube-system',
      selector: 'k8s-app=metrics-server',
      chartSelector: 'app.kubernetes.io/name=metrics-server',
    },
  ],
  addon: () => ({
    // Install the approver first, because the kubelets' certificates are not signed until it runs.
    manifests: [
      'https://raw.githubusercontent.com/alex1989hu/kubelet-serving-cert-approver/v0.12.1/deploy/standalone-install.yaml',
      'https://github.com/kubernetes-sigs/metrics-server/releases/download/vVERSION/components.yaml',
    ],
    version: '0.9.0',
    namespace: 'kube-system',
    proof: { what: 'it reports metrics for every node', apiVersion: 'metrics.k8s.io/v1beta1', plural: 'nodes' },
  }),
  inCluster:
    'kubelet-serving-cert-approver first: without it logs and exec break, since nobody signs the certificates; then metrics-server, without --kubelet-insecure-tls',
  removal: ['Remove metrics-server first, then the feature, then the approver.'],
  source: `${GUIDES}/kubernetes-guides/monitoring-and-observability/deploy-metrics-server`,
};

export const SPEGEL: FeatureDefinition = {
  name: 'spegel',
  title: 'Spegel: peer-to-peer image sharing between nodes',
  options: {},
  // Keep image layers so that Spegel can serve them. By default Talos discards them after unpacking.
  config: () => ({ containerd: { plugins: { 'io.containerd.cri.v1.images': { discard_unpacked_layers: false } } } }),
  checks: () => [{ kind: 'pods', namespace: 'spegel', selector: 'app.kubernetes.io/name=spegel' }],
  inCluster:
    'its chart with spegel.containerdRegistryConfigPath=/etc/cri/conf.d/hosts, in a namespace with the pod security level privileged',
  removal: [
    'Uninstall the chart first, which cleans up the hosts directory.',
    'Then remove the feature, which needs a reboot up to Talos 1.13.',
  ],
  notes: [
    'Up to Talos 1.13 changing containerd’s configuration requires a reboot; from 1.14 on containerd restarts automatically.',
    'Spegel serves only images that a node already has, so the first pull still needs the registry.',
  ],
  source: `${GUIDES}/talos/latest/configure-your-talos-cluster/images-container-runtime/spegel`,
};

export const LOG_SHIPPING: FeatureDefinition = {
  name: 'log-shipping',
  title: 'Ships Talos service logs and the kernel log to a collector',
  options: {
    services: {
      kind: 'texts',
      brief: 'the collectors for the logs of Talos services: tcp://10.0.9.5:6051, udp://127.0.0.1:6050',
    },
    kernel: { kind: 'text', brief: 'the collector for the kernel log: tcp://10.0.9.5:6052' },
  },
  config: ({ options }) => {
    const services = textsOption(options, 'services');
    const kernel = textOption(options, 'kernel');

    return {
      documents: [
        ...(services.length === 0
          ? []
          : [
              {
                machine: {
                  logging: { destinations: services.map((endpoint) => ({ endpoint, format: 'json_lines' })) },
                },
              },
            ]),
        ...(kernel === undefined ? [] : [talosDocument('KmsgLogConfig', { name: 'log-shipping', url: kernel })]),
      ],
    };
  },
  lint: ({ options }) =>
    options['services'] === undefined && options['kernel'] === undefined
      ? [
          {
            ...byRule('feature-option-missing'),
            message: 'feature `log-shipping` needs `services`, `kernel` or both',
          },
        ]
      : [
          {
            ...byRule('logs-in-the-clear'),
            message: 'logs are sent without encryption or authentication, so use a trusted network',
          },
        ],
  checks: () => [{ kind: 'unseen', what: 'the collector should receive logs from every node' }],
  removal: ['Remove the feature from the cluster file.'],
  source: `${GUIDES}/talos/latest/configure-your-talos-cluster/logging-and-telemetry/logging`,
};
