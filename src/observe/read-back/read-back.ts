/** A read-back compares a setting of a machine config with the resource of Talos that shows it in effect. The comparisons are pure. */
import type { Resource } from '../../talos-api/resource.ts';
import type { ConfigDocuments } from '../../talos/effective/documents.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';

/** The namespace and the API group of each resource type that is read back. All exist in Talos 1.11 to 1.14. */
export const LIVE_RESOURCES = {
  AddressStatuses: ['network', 'net'],
  RouteStatuses: ['network', 'net'],
  LinkStatuses: ['network', 'net'],
  OperatorSpecs: ['network', 'net'],
  ResolverStatuses: ['network', 'net'],
  TimeServerStatuses: ['network', 'net'],
  HostnameStatuses: ['network', 'net'],
  Infos: ['cluster', 'cluster'],
  DiscoveryConfigs: ['config', 'cluster'],
  KubeSpanConfigs: ['config', 'kubespan'],
  KubePrismConfigs: ['k8s', 'kubernetes'],
  KubeletSpecs: ['k8s', 'kubernetes'],
  APIServerConfigs: ['controlplane', 'kubernetes'],
  ControllerManagerConfigs: ['controlplane', 'kubernetes'],
  BootstrapManifestsConfigs: ['controlplane', 'kubernetes'],
  NodeLabelSpecs: ['k8s', 'k8s'],
  NodeAnnotationSpecs: ['k8s', 'k8s'],
  NodeTaintSpecs: ['k8s', 'k8s'],
  CertSANs: ['secrets', 'secrets'],
  RegistryConfigs: ['cri', 'cri'],
  ExtensionServiceConfigs: ['runtime', 'runtime'],
  WatchdogTimerStatuses: ['runtime', 'runtime'],
  KmsgLogConfigs: ['runtime', 'runtime'],
} as const;

export type LiveType = keyof typeof LIVE_RESOURCES;

/** The resources that were read from one node. Some of them hold secrets. */
export type LiveState = ReadonlyMap<LiveType, readonly Resource[]>;

export interface ParsedConfig extends ConfigDocuments {
  readonly effective: EffectiveConfig;
  readonly isControlPlane: boolean;
}

export interface ReadBack {
  readonly reads: readonly LiveType[];
  /** Set if the resources show kernel state, which can change without a config change. Talos derives all other resources from the config. */
  readonly isKernelState?: true;
  /** Completes "it is not in effect until …". Default: `UNTIL_APPLIED`. */
  readonly until?: string;
  /** One expectation for each value that the config sets. */
  expectations(config: ParsedConfig): readonly Expectation[];
}

export interface Expectation {
  /** `MTU of eth0` */
  readonly setting: string;
  readonly wanted: string;
  /** The live value, in the same format as `wanted`. Undefined if there is none. */
  running(live: LiveState): string | undefined;
}

export const UNTIL_APPLIED = 'Talos applies it; `ichor logs NODE controller-runtime` says why it has not';

export function specsOf(live: LiveState, type: LiveType): readonly unknown[] {
  return (live.get(type) ?? []).map(({ spec }) => spec);
}

export function specOf(live: LiveState, type: LiveType, id: string): unknown {
  return live.get(type)?.find(({ metadata }) => metadata.id === id)?.spec;
}

/** Expects nothing if the config leaves the value to Talos, DHCP or the platform. */
export function expectValue(
  setting: string,
  wanted: string | undefined,
  running: Expectation['running'],
): readonly Expectation[] {
  return wanted === undefined || wanted === '' ? [] : [{ setting, wanted, running }];
}

/** Expects the live list to contain each of the values. Extra entries are allowed. */
export function expectAmong(
  setting: string,
  values: readonly string[],
  list: (live: LiveState) => readonly string[],
): readonly Expectation[] {
  return values.map((wanted) => ({ setting, wanted, running: (live) => list(live).find((one) => one === wanted) }));
}

export function expectSwitch(
  setting: string,
  isOn: boolean,
  running: (live: LiveState) => unknown,
): readonly Expectation[] {
  return expectValue(setting, isOn ? 'on' : 'off', (live) => (running(live) === true ? 'on' : 'off'));
}
