/**
 * The facts that a simulated machine reads from a machine config. All four Talos minors are supported: v1alpha1 fields and the documents
 * that replace them. Parsing is lenient; `validate.ts` decides whether a config is valid.
 */
import { isRecord } from '../../base/record.ts';
import { createHash } from 'node:crypto';
import { desiredVolumes, type DesiredVolume } from './config-volumes.ts';
import { desiredComponents, type DesiredComponents } from './config-components.ts';
import { readDesiredNetwork, type DesiredNetwork } from './config-network.ts';
import { readDocuments } from './documents.ts';
import { at, flagAt, listAt, textAt, textMapAt, textsAt, treeAt, type Tree } from './tree.ts';
import { secretFacts, type SecretFacts } from './config-secrets.ts';

export interface PemPairFacts {
  readonly crt: string;
  /** The private key. Absent in a worker's config. */
  readonly key?: string;
}

export interface DesiredInstall {
  readonly device?: string;
  /** v1alpha1 `diskSelector`. */
  readonly selector?: Tree;
  /** The CEL disk selector from UnattendedInstallConfig. */
  readonly match?: string;
  readonly image?: string;
  readonly wipe: boolean;
  readonly isUnattended: boolean;
  readonly reboots: boolean;
  readonly extraKernelArgs?: readonly string[];
  /** GRUB gets the command line of the image. */
  readonly usesUkiCommandLine?: boolean;
}

export interface TaintFacts {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

/** A placeholder for Talos' default version, used if the config names no image. */
export const DEFAULT_TAG = 'v0.0.0';

export interface ComponentImages {
  readonly kubelet: string;
  readonly apiServer: string;
  readonly controllerManager: string;
  readonly scheduler: string;
  readonly proxy: string;
  readonly etcd?: string;
}

export interface ConfigFacts extends DesiredComponents {
  /** False if the config has only auxiliary documents, which is not enough to leave maintenance mode. */
  readonly isComplete: boolean;
  readonly documents: readonly Tree[];
  readonly role: 'controlplane' | 'worker';
  readonly clusterName: string;
  readonly endpoint?: string;
  readonly clusterId?: string;
  readonly clusterSecret?: string;
  /** Identifies the cluster: machines with the same key belong together. */
  readonly clusterKey: string;
  readonly isDiscoveryOn: boolean;
  readonly talosCa?: PemPairFacts;
  readonly acceptedCas: readonly string[];
  readonly certSans: readonly string[];
  readonly etcdCa?: PemPairFacts;
  readonly etcdArgs: Readonly<Record<string, string>>;
  readonly kubernetesCa?: PemPairFacts;
  readonly kubernetesCertSans: readonly string[];
  readonly secrets: SecretFacts;
  readonly install?: DesiredInstall;
  readonly network: DesiredNetwork;
  readonly images: ComponentImages;
  readonly cni: 'flannel' | 'none' | 'custom';
  /** Present if flannel is to enforce NetworkPolicies. */
  readonly hasFlannelPolicies?: true;
  readonly hasProxy: boolean;
  /** The kube-proxy arguments from the config. */
  readonly proxyArgs: Readonly<Record<string, string>>;
  readonly hasCoreDns: boolean;
  readonly podCidrs: readonly string[];
  readonly serviceCidrs: readonly string[];
  readonly dnsDomain: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly taints: readonly TaintFacts[];
  readonly schedulesOnControlPlane: boolean;
  readonly extensionServices: readonly string[];
  /** The volumes in provisioning order. */
  readonly volumes: readonly DesiredVolume[];
  readonly kernelModules: readonly string[];
  readonly sysctls: Readonly<Record<string, string>>;
  readonly sysfs: Readonly<Record<string, string>>;
  readonly watchdog?: { readonly device: string; readonly timeout: string };
  /** Objects that the control planes put into the cluster. */
  readonly inlineManifests: readonly Tree[];
}

/** Parses a config into its documents. Throws the YAML library's error if the text is invalid. */
export function parseDocuments(text: string): readonly Tree[] {
  return readDocuments(text)
    .map(({ value }) => value)
    .filter(isRecord);
}

export function readConfig(text: string): ConfigFacts {
  const documents = parseDocuments(text);
  const legacy = documents.find(
    (document) => at(document, 'kind') === undefined && at(document, 'machine') !== undefined,
  );
  const kind = (name: string): Tree | undefined => documents.find((document) => at(document, 'kind') === name);
  const role = textAt(legacy, 'machine', 'type') === 'worker' ? 'worker' : 'controlplane';
  const clusterId = textAt(legacy, 'cluster', 'id') ?? textAt(kind('DiscoveryIdentityConfig'), 'clusterID');
  const talosCa = encodedPair(at(legacy, 'machine', 'ca'));
  const clusterName =
    textAt(legacy, 'cluster', 'clusterName') ?? textAt(kind('KubeClusterConfig'), 'clusterName') ?? '';

  return {
    isComplete: legacy !== undefined,
    documents,
    role,
    clusterName,
    endpoint: textAt(legacy, 'cluster', 'controlPlane', 'endpoint') ?? textAt(kind('KubeClusterConfig'), 'endpoint'),
    clusterId,
    clusterSecret: textAt(legacy, 'cluster', 'secret') ?? textAt(kind('DiscoveryIdentityConfig'), 'clusterSecret'),
    clusterKey: clusterId ?? digest(talosCa?.crt ?? clusterName),
    isDiscoveryOn: flagAt(legacy, 'cluster', 'discovery', 'enabled') ?? kind('DiscoveryServiceConfig') !== undefined,
    talosCa,
    acceptedCas: listAt(legacy, 'machine', 'acceptedCAs')
      .map((item) => encodedPair(item)?.crt)
      .filter((crt) => crt !== undefined),
    certSans: textsAt(legacy, 'machine', 'certSANs'),
    etcdCa: encodedPair(at(legacy, 'cluster', 'etcd', 'ca')) ?? kubernetesCa(undefined, kind('EtcdCAConfig')),
    etcdArgs: {
      ...textMapAt(legacy, 'cluster', 'etcd', 'extraArgs'),
      ...textMapAt(kind('EtcdMemberConfig'), 'extraArgs'),
    },
    kubernetesCa: kubernetesCa(legacy, kind('KubeAPIServerCAConfig')),
    kubernetesCertSans: [
      ...textsAt(legacy, 'cluster', 'apiServer', 'certSANs'),
      ...textsAt(kind('KubeAPIServerConfig'), 'certExtraSANs'),
    ],
    secrets: secretFacts(legacy, kind),
    install: desiredInstall(legacy, kind('UnattendedInstallConfig')),
    network: readDesiredNetwork(legacy, documents),
    ...kubernetesFacts(legacy, kind, role),
    ...desiredComponents(legacy, kind),
    extensionServices: documents
      .filter((document) => at(document, 'kind') === 'ExtensionServiceConfig')
      .map((document) => textAt(document, 'name') ?? ''),
    volumes: desiredVolumes(documents),
    ...hostFacts(legacy, documents),
    inlineManifests: inlineManifests(legacy, documents),
  };
}

function hostFacts(
  legacy: Tree | undefined,
  documents: readonly Tree[],
): Pick<ConfigFacts, 'kernelModules' | 'sysctls' | 'sysfs' | 'watchdog'> {
  const named = (kind: string): readonly Tree[] => documents.filter((document) => at(document, 'kind') === kind);
  const modules = listAt(legacy, 'machine', 'kernel', 'modules').map((module) => textAt(module, 'name') ?? '');
  const [watchdog] = named('WatchdogTimerConfig');

  return {
    kernelModules: [...modules, ...named('KernelModuleConfig').map((document) => textAt(document, 'name') ?? '')],
    sysctls: {
      ...textMapAt(legacy, 'machine', 'sysctls'),
      ...Object.assign({}, ...named('SysctlConfig').map((document) => textMapAt(document, 'params'))),
    },
    sysfs: { ...textMapAt(legacy, 'machine', 'sysfs'), ...textMapAt(named('SysfsConfig')[0], 'params') },
    watchdog: watchdog && {
      device: textAt(watchdog, 'device') ?? '/dev/watchdog0',
      timeout: textAt(watchdog, 'timeout') ?? '1m0s',
    },
  };
}

/** `cluster.inlineManifests`, and the documents that replace them in 1.14. Invalid YAML is left out, as Talos' controller does. */
function inlineManifests(legacy: Tree | undefined, documents: readonly Tree[]): readonly Tree[] {
  const texts = [
    ...listAt(legacy, 'cluster', 'inlineManifests').map((item) => textAt(item, 'contents')),
    ...documents
      .filter((document) => at(document, 'kind') === 'KubeInlineManifestConfig')
      .map((document) => textAt(document, 'contents') ?? textAt(document, 'manifest')),
  ];
  return texts.flatMap((text) => {
    try {
      return text === undefined ? [] : parseDocuments(text);
    } catch {
      return [];
    }
  });
}

type KubernetesFacts = Pick<
  ConfigFacts,
  | 'images'
  | 'cni'
  | 'hasFlannelPolicies'
  | 'hasProxy'
  | 'proxyArgs'
  | 'hasCoreDns'
  | 'podCidrs'
  | 'serviceCidrs'
  | 'dnsDomain'
  | 'labels'
  | 'annotations'
  | 'taints'
  | 'schedulesOnControlPlane'
>;

function flannelFacts(legacy: Tree | undefined, document: Tree | undefined): Pick<ConfigFacts, 'hasFlannelPolicies'> {
  const flannel = document ?? at(legacy, 'cluster', 'network', 'cni', 'flannel');

  return flagAt(flannel, 'kubeNetworkPoliciesEnabled') === true ? { hasFlannelPolicies: true } : {};
}

function proxyFacts(legacy: Tree | undefined, document: Tree | undefined): Pick<ConfigFacts, 'hasProxy' | 'proxyArgs'> {
  return {
    hasProxy:
      // Without the document, Talos asks the old form, which has kube-proxy by default (v1alpha1_k8s_bridge.go).
      legacy !== undefined && document === undefined
        ? flagAt(legacy, 'cluster', 'proxy', 'disabled') !== true
        : document !== undefined && flagAt(document, 'enabled') !== false,
    proxyArgs: {
      // With a KubeProxyConfig document, kube-proxy starts with a configuration file (siderolabs/talos k8s/control_plane.go).
      ...(document === undefined ? {} : { config: '/var/lib/kube-proxy/config.conf' }),
      ...textMapAt(legacy, 'cluster', 'proxy', 'extraArgs'),
      ...textMapAt(document, 'extraArgs'),
    },
  };
}

function kubernetesFacts(
  legacy: Tree | undefined,
  kind: (name: string) => Tree | undefined,
  role: 'controlplane' | 'worker',
): KubernetesFacts {
  // Before 1.14, a config has the endpoint in the old form, and flannel without any field. Later, Talos asks for `cluster.network`.
  const hasOldNetwork =
    at(legacy, 'cluster', 'network') !== undefined ||
    (at(legacy, 'cluster', 'controlPlane') !== undefined && kind('KubeNetworkConfig') === undefined);
  const image = (name: string, document: string, path: readonly string[]): string =>
    textAt(legacy, ...path, 'image') ?? textAt(kind(document), 'image') ?? `registry.k8s.io/${name}:${DEFAULT_TAG}`;
  const node = kind('KubeNodeConfig');
  const schedules =
    flagAt(legacy, 'cluster', 'allowSchedulingOnControlPlanes') ??
    flagAt(legacy, 'cluster', 'allowSchedulingOnMasters') ??
    (node !== undefined && at(node, 'taints', CONTROL_PLANE) === undefined);
  const podCidrs = [
    ...textsAt(legacy, 'cluster', 'network', 'podSubnets'),
    ...textsAt(kind('KubeNetworkConfig'), 'podSubnets'),
  ];
  const serviceCidrs = [
    ...textsAt(legacy, 'cluster', 'network', 'serviceSubnets'),
    ...textsAt(kind('KubeNetworkConfig'), 'serviceSubnets'),
  ];

  return {
    images: {
      kubelet: image('kubelet', 'KubeletConfig', ['machine', 'kubelet']),
      apiServer: image('kube-apiserver', 'KubeAPIServerConfig', ['cluster', 'apiServer']),
      controllerManager: image('kube-controller-manager', 'KubeControllerManagerConfig', [
        'cluster',
        'controllerManager',
      ]),
      scheduler: image('kube-scheduler', 'KubeSchedulerConfig', ['cluster', 'scheduler']),
      proxy: image('kube-proxy', 'KubeProxyConfig', ['cluster', 'proxy']),
      etcd: textAt(legacy, 'cluster', 'etcd', 'image') ?? textAt(kind('EtcdMemberConfig'), 'image'),
    },
    cni: cniOf(legacy, kind, hasOldNetwork),
    ...flannelFacts(legacy, kind('KubeFlannelCNIConfig')),
    ...proxyFacts(legacy, kind('KubeProxyConfig')),
    hasCoreDns:
      flagAt(legacy, 'cluster', 'coreDNS', 'disabled') !== true &&
      flagAt(kind('KubeCoreDNSConfig'), 'enabled') !== false,
    podCidrs: podCidrs.length > 0 ? podCidrs : ['10.244.0.0/16'],
    serviceCidrs: serviceCidrs.length > 0 ? serviceCidrs : ['10.96.0.0/12'],
    dnsDomain:
      textAt(legacy, 'cluster', 'network', 'dnsDomain') ??
      textAt(kind('KubeNetworkConfig'), 'dnsDomain') ??
      'cluster.local',
    labels: {
      ...(role === 'controlplane' ? { [CONTROL_PLANE]: '' } : {}),
      ...textMapAt(legacy, 'machine', 'nodeLabels'),
      ...textMapAt(node, 'labels'),
    },
    annotations: { ...textMapAt(legacy, 'machine', 'nodeAnnotations'), ...textMapAt(node, 'annotations') },
    taints: taintsOf(
      { ...textMapAt(legacy, 'machine', 'nodeTaints'), ...textMapAt(node, 'taints') },
      role === 'controlplane' && !schedules,
    ),
    schedulesOnControlPlane: schedules,
  };
}

const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane';

function cniOf(
  legacy: Tree | undefined,
  kind: (name: string) => Tree | undefined,
  hasOldNetwork: boolean,
): 'flannel' | 'none' | 'custom' {
  const name = textAt(legacy, 'cluster', 'network', 'cni', 'name');
  if (name === 'none' || name === 'custom' || name === 'flannel') return name;
  if (hasOldNetwork || kind('KubeFlannelCNIConfig') !== undefined) return 'flannel';
  return kind('KubeExternalManifestConfig') === undefined ? 'none' : 'custom';
}

/** Parses taints written as `key: value:Effect` or `key: Effect`, and adds the control plane taint if `keepsWorkloadsOff` is set. */
function taintsOf(taints: Readonly<Record<string, string>>, keepsWorkloadsOff: boolean): readonly TaintFacts[] {
  const all = Object.entries(taints).map(([key, text]): TaintFacts => {
    const colon = text.lastIndexOf(':');
    return colon < 0 ? { key, effect: text } : { key, value: text.slice(0, colon), effect: text.slice(colon + 1) };
  });
  if (!keepsWorkloadsOff || all.some((taint) => taint.key === CONTROL_PLANE)) return all;
  return [...all, { key: CONTROL_PLANE, effect: 'NoSchedule' }];
}

function desiredInstall(legacy: Tree | undefined, unattended: Tree | undefined): DesiredInstall | undefined {
  if (unattended !== undefined) {
    const image = textAt(unattended, 'installer', 'image');
    return {
      match: textAt(unattended, 'provisioning', 'diskSelector', 'match'),
      image,
      wipe: flagAt(unattended, 'provisioning', 'wipe') ?? false,
      isUnattended: true,
      reboots: flagAt(unattended, 'reboot') ?? image !== undefined,
      usesUkiCommandLine: true,
    };
  }

  const install = at(legacy, 'machine', 'install');
  if (!isRecord(install)) return undefined;

  const selector = at(install, 'diskSelector');
  return {
    device: textAt(install, 'disk'),
    selector: isRecord(selector) ? selector : undefined,
    image: textAt(install, 'image'),
    wipe: flagAt(install, 'wipe') ?? false,
    isUnattended: false,
    reboots: true,
    extraKernelArgs: textsAt(install, 'extraKernelArgs'),
    usesUkiCommandLine: flagAt(install, 'grubUseUKICmdline') ?? false,
  };
}

function kubernetesCa(legacy: Tree | undefined, document: Tree | undefined): PemPairFacts | undefined {
  const encoded = encodedPair(at(legacy, 'cluster', 'ca'));
  if (encoded !== undefined || document === undefined) return encoded;
  const crt = textAt(document, 'issuingCA', 'cert') ?? textsAt(document, 'acceptedCAs')[0];
  return crt === undefined ? undefined : { crt, key: textAt(treeAt(document, 'issuingCA'), 'key') };
}

/** Decodes a `{crt, key}` pair of base64-encoded PEM. */
function encodedPair(value: unknown): PemPairFacts | undefined {
  const crt = textAt(value, 'crt');
  if (crt === undefined) return undefined;
  const key = textAt(value, 'key');
  return { crt: decode(crt), key: key === undefined ? undefined : decode(key) };
}

function decode(text: string): string {
  return Buffer.from(text, 'base64').toString('utf8');
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('base64');
}

/** Returns `{ [key]: value }`, or an empty object if the value is undefined. */
