/** Which v1alpha1 field each part of a newer document stands for, so that a setting can be named in either form. */
import { CLUSTER_RULES } from '../migrate/rules-cluster.ts';
import { MACHINE_RULES } from '../migrate/rules-machine.ts';
import { NETWORK_RULES } from '../migrate/rules-network.ts';
import { PROXY_SUCCESSORS } from '../migrate/rules-proxy.ts';
import { type SettingName, parseSetting, isWithinSetting, isLegacyField, pathBelow } from './setting.ts';

export interface Successor {
  /** `machine.sysctls`. `NAME` stands for the name of the document. */
  readonly field: string;
  readonly kind: string;
  /** The path in the document; empty for all of it. */
  readonly path: string;
  /** The field lists plain values, and the document wraps each in a map with this key. */
  readonly item?: string;
}

/** The conversions after which a value still reads as the field's. A switch that is inverted (`disabled`, `enabled`) does not. */
const CONVERTED: readonly Successor[] = [
  { field: 'machine.network.nameservers', kind: 'ResolverConfig', path: 'nameservers', item: 'address' },
  { field: 'machine.features.hostDNS', kind: 'ResolverConfig', path: 'hostDNS' },
  { field: 'machine.features.kubePrism', kind: 'KubePrismConfig', path: '' },
  { field: 'machine.features.kubernetesTalosAPIAccess', kind: 'KubeTalosAPIAccessConfig', path: '' },
  { field: 'machine.network.extraHostEntries[NAME]', kind: 'StaticHostConfig', path: '' },
  { field: 'machine.registries.mirrors.NAME', kind: 'RegistryMirrorConfig', path: '', item: 'url' },
  { field: 'machine.registries.config.NAME.auth', kind: 'RegistryAuthConfig', path: '' },
  { field: 'machine.registries.config.NAME.tls', kind: 'RegistryTLSConfig', path: '' },
  { field: 'machine.kernel.modules[NAME]', kind: 'KernelModuleConfig', path: '' },
  { field: 'machine.pods[NAME]', kind: 'KubeStaticPodConfig', path: 'pod' },
  { field: 'machine.pods[NAME]', kind: 'KubeStaticPodConfig', path: '' },
  { field: 'cluster.controlPlane.endpoint', kind: 'KubeClusterConfig', path: 'endpoint' },
  { field: 'cluster.apiServer.extraArgs', kind: 'KubeAPIServerConfig', path: 'extraArgs' },
  { field: 'cluster.apiServer.admissionControl[NAME]', kind: 'KubeAdmissionControlConfig', path: '' },
  { field: 'cluster.apiServer.authorizationConfig[NAME]', kind: 'KubeAuthorizerConfig', path: '' },
  { field: 'cluster.proxy.extraArgs', kind: 'KubeProxyConfig', path: 'extraArgs' },
  { field: 'cluster.extraManifests[NAME]', kind: 'KubeExternalManifestConfig', path: '' },
  { field: 'cluster.inlineManifests[NAME]', kind: 'KubeInlineManifestConfig', path: '' },
];

export const SUCCESSORS: readonly Successor[] = [
  ...[...NETWORK_RULES, ...MACHINE_RULES, ...CLUSTER_RULES].flatMap(({ path, movesTo }) =>
    movesTo === undefined ? [] : { field: path.join('.'), ...movesTo },
  ),
  ...CONVERTED,
  ...PROXY_SUCCESSORS,
];

export interface OlderForm {
  readonly field: string;
  /** The setting's path, at or below `field`. */
  readonly path: string;
  readonly item?: string;
}

/** The setting as a field of the old form. Undefined if it has none that reads alike. */
export function olderFormOf(setting: SettingName): OlderForm | undefined {
  if (isLegacyField(setting)) return { field: setting.path, path: setting.path };

  const { kind, name } = parseSetting(setting);
  const found = SUCCESSORS.find(
    ({ kind: document, path, field }) =>
      document === kind &&
      isWithinSetting(setting, { document, path }) &&
      field.includes('NAME') === (name !== undefined),
  );
  if (found === undefined) return undefined;

  const field = found.field.replace('NAME', () => name ?? '');
  return { field, path: `${field}${pathBelow(setting, found)}`, item: found.item };
}
