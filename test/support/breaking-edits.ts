/** Edits that `ichor check` passes, and with which a component fails on real Talos and on the simulator alike. */

export interface BreakingEdit {
  readonly breaks: string;
  readonly patch: object;
  /** A config has this text only with the edit. */
  readonly mark: string;
  /** The component's own words. */
  readonly cause: RegExp;
  readonly needsReboot?: true;
}

function kubeletConfig(extraConfig: object): object {
  return { machine: { kubelet: { extraConfig } } };
}

function argument(component: string, name: string, value: string): Pick<BreakingEdit, 'patch' | 'mark'> {
  return { patch: { cluster: { [component]: { extraArgs: { [name]: value } } } }, mark: `${name}:` };
}

export const BREAKING_EDITS = {
  reservation: {
    breaks: 'kubelet',
    patch: kubeletConfig({ systemReserved: { memory: '512MB' } }),
    mark: '512MB',
    cause: /failed to parse quantity/,
  },
  evictionSignal: {
    breaks: 'kubelet',
    patch: kubeletConfig({ evictionHard: { 'memory.availble': '100Mi' } }),
    mark: 'memory.availble',
    cause: /unsupported eviction signal/,
  },
  messageSize: {
    breaks: 'cri',
    patch: {
      apiVersion: 'v1alpha1',
      kind: 'CRICustomizationConfig',
      name: 'messages',
      content: '[grpc]\n  max_recv_message_size = "16MB"\n',
    },
    mark: 'max_recv_message_size',
    cause: /cri keeps crashing/,
  },
  compaction: {
    breaks: 'etcd',
    ...argument('etcd', 'auto-compaction-mode', 'hourly'),
    cause: /etcd keeps crashing.*auto-compaction-mode/,
    needsReboot: true,
  },
  admissionPlugin: {
    breaks: 'kube-apiserver',
    ...argument('apiServer', 'disable-admission-plugins', 'PodSecurityPolicy'),
    cause: /plugin .*PodSecurityPolicy.* is unknown/,
  },
  auditFormat: {
    breaks: 'kube-apiserver',
    ...argument('apiServer', 'audit-log-format', 'text'),
    cause: /invalid audit log format/,
  },
  controller: {
    breaks: 'kube-controller-manager',
    ...argument('controllerManager', 'controllers', '*,tokenclener'),
    mark: 'tokenclener',
    cause: /is not in the list of known controllers/,
  },
  renewDeadline: {
    breaks: 'kube-scheduler',
    ...argument('scheduler', 'leader-elect-renew-deadline', '60s'),
    cause: /must be greater than `RenewDeadline`/,
  },
  dnsAddress: {
    breaks: 'DNS',
    patch: { machine: { kubelet: { clusterDNS: ['10.96.0.53'] } } },
    mark: '10.96.0.53',
    cause: /cannot resolve the names of Services/,
  },
} as const satisfies Record<string, BreakingEdit>;

/** Edits with which everything keeps running, and the cluster no longer works. `lost` matches what Ichor says has failed. */
export const SILENT_EDITS = {
  schedulerName: {
    patch: { cluster: { scheduler: { config: { profiles: [{ schedulerName: 'bin-packing' }] } } } },
    mark: 'bin-packing',
    lost: /schedul/,
  },
  servingCertificate: {
    patch: kubeletConfig({ serverTLSBootstrap: true }),
    mark: 'serverTLSBootstrap',
    lost: /log/,
  },
  evictionThreshold: {
    patch: kubeletConfig({ evictionHard: { 'nodefs.available': '99.9%' } }),
    mark: '99.9%',
    lost: /pressure/i,
  },
} as const;
