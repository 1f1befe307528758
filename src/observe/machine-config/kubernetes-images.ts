/** Locates the images and arguments of Kubernetes components in a machine config, in any Talos version's format. */
import { retagImage, imageVersion } from '../../catalog/kubernetes-upgrade.ts';
import { compareVersions } from '../../catalog/version.ts';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { configValues } from '../../talos/config-values.ts';
import type { ConfigDifference } from './diff.ts';
import type { WantedConfig } from './wanted-config.ts';
import {
  type SettingName,
  type SettingMatcher,
  parseSetting,
  matchSettings,
  fieldsBelow,
  isWholeDocument,
  isLegacyField,
} from '../../talos/settings/setting.ts';
import { CNI_FIELD, FLANNEL_DOCUMENT, MANIFESTS } from '../../talos/settings/rows/manifests.ts';

interface ImageLocation {
  /** The path in the v1alpha1 document. */
  readonly path: readonly [string, string];
  readonly kind: string;
}

export const IMAGE_LOCATIONS = {
  'kube-apiserver': { path: ['cluster', 'apiServer'], kind: 'KubeAPIServerConfig' },
  'kube-controller-manager': { path: ['cluster', 'controllerManager'], kind: 'KubeControllerManagerConfig' },
  'kube-scheduler': { path: ['cluster', 'scheduler'], kind: 'KubeSchedulerConfig' },
  'kube-proxy': { path: ['cluster', 'proxy'], kind: 'KubeProxyConfig' },
  kubelet: { path: ['machine', 'kubelet'], kind: 'KubeletConfig' },
} as const satisfies Record<string, ImageLocation>;

export type ImageComponent = keyof typeof IMAGE_LOCATIONS;
const COMPONENTS: readonly ImageComponent[] = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kube-proxy',
  'kubelet',
];

/** The images that the config names, keyed by component. */
export function kubernetesImages(config: string): ReadonlyMap<string, string> {
  const documents = (configValues(config) ?? []).map(fieldsOf);
  return new Map(
    Object.entries(IMAGE_LOCATIONS).flatMap(([component, place]) => {
      const image = sectionsAt(documents, place).flatMap((section) => textField(section, 'image') ?? [])[0];
      return image === undefined ? [] : [[component, image] as const];
    }),
  );
}

/** The `extraArgs` of etcd or of a Kubernetes component. */
export function extraArgsIn(config: string, component: string): Fields {
  const places: Readonly<Record<string, ImageLocation>> = {
    ...IMAGE_LOCATIONS,
    etcd: { path: ['cluster', 'etcd'], kind: 'EtcdMemberConfig' },
  };
  const place = places[component];
  const sections = place === undefined ? [] : sectionsAt((configValues(config) ?? []).map(fieldsOf), place);

  return Object.fromEntries(sections.flatMap((section) => Object.entries(fieldsOf(section['extraArgs']))));
}

function sectionsAt(documents: readonly Fields[], { path, kind }: ImageLocation): readonly Fields[] {
  return documents.map((document) =>
    document['kind'] === kind ? document : fieldsOf(fieldsOf(document[path[0]])[path[1]]),
  );
}

/** Whether the difference changes this component's image. */
export function isImageOf(component: ImageComponent, setting: SettingName): boolean {
  return fieldsBelow(sectionOf(component), 'image').is(setting);
}

/** A component's settings, in the old form and as its document. */
function sectionOf(component: ImageComponent): SettingMatcher {
  const { path, kind } = IMAGE_LOCATIONS[component];

  return matchSettings(path.join('.'), kind);
}

/** The keys of a component's section that its program reads, and so may refuse. */
const PROGRAM_KEYS: readonly string[] = [
  'extraArgs',
  'env',
  'extraVolumes',
  'extraMounts',
  'extraConfig',
  'config',
  'credentialProviderConfig',
  'admissionControl',
  'auditPolicy',
  'authorizationConfig',
];

const COMPONENT_OF_KIND: Readonly<Record<string, ImageComponent>> = {
  KubeAdmissionControlConfig: 'kube-apiserver',
  KubeAuditPolicyConfig: 'kube-apiserver',
  KubeAuthenticationConfig: 'kube-apiserver',
  KubeAuthenticationWebhookConfig: 'kube-apiserver',
  KubeAuthorizerConfig: 'kube-apiserver',
  KubeCredentialProviderConfig: 'kubelet',
};

/** The component whose arguments, config files or mounts the difference changes. */
export function componentConfiguredBy(
  difference: ConfigDifference,
  all: readonly ConfigDifference[],
): ImageComponent | undefined {
  if (isKubernetesImage(difference)) return undefined;

  const configures = (component: ImageComponent): boolean => {
    const section = sectionOf(component);
    if (!section.has(difference) || (isLegacyField(difference) && section.is(difference))) return false;

    return (
      fieldsBelow(section, ...PROGRAM_KEYS).has(difference) ||
      (component !== 'kube-proxy' && changesForm(component, all))
    );
  };

  return COMPONENT_OF_KIND[parseSetting(difference).kind] ?? COMPONENTS.find(configures);
}

/** True if the component's settings move between their document and v1alpha1 fields. Talos refuses a config with both, so all move at once. */
export function changesForm(component: ImageComponent, differences: readonly ConfigDifference[]): boolean {
  return differences.some(matchSettings(IMAGE_LOCATIONS[component].kind).is);
}

/** The indexes of the entries of `machine.files` that the component's arguments or mounts name, by their own path or by a folder. */
export function filesReadBy(config: string, component: ImageComponent): readonly number[] {
  const documents = (configValues(config) ?? []).map(fieldsOf);
  const paths = JSON.stringify(sectionsAt(documents, IMAGE_LOCATIONS[component])).match(/(?<=["=,])\/[^",]+/g) ?? [];

  return documents
    .flatMap((document) => listField(fieldsOf(document['machine']), 'files'))
    .flatMap((file, index) => {
      const own = `${textField(fieldsOf(file), 'path')}/`;
      return paths.some((filePath) => own.startsWith(`${filePath.replace(/\/$/, '')}/`)) ? index : [];
    });
}

export function isKubernetesImage(difference: ConfigDifference): boolean {
  return COMPONENTS.some((component) => isImageOf(component, difference));
}

/**
 * Whether the difference affects Talos' manifests: the settings of kube-proxy, CoreDNS or flannel, or manifests in the config. Replacing the
 * CNI does not count.
 */
export function affectsTalosManifests(difference: ConfigDifference): boolean {
  const { change, mayGo, place, effect } = difference;
  if (effect?.kind !== 'kubernetes' || place === undefined || isKubernetesImage(difference)) return false;
  if (change === 'removed' && mayGo !== true) return false;
  if (replacesCni(difference)) return false;
  return !isWholeDocument(difference) || MANIFESTS.has(difference);
}

/** Whether the difference replaces the CNI, as opposed to changing its settings. */
export function replacesCni(difference: ConfigDifference): boolean {
  return (
    FLANNEL_DOCUMENT.is(difference) ||
    CNI_FIELD.is(difference) ||
    fieldsBelow(CNI_FIELD, 'name', 'urls').has(difference)
  );
}

/** Whether the difference switches Talos' flannel off, and has Talos install nothing in its place. */
export function disablesFlannel(difference: ConfigDifference): boolean {
  const { change, from = 'flannel', to = '' } = difference;
  if (!replacesCni(difference)) return false;
  return isLegacyField(difference) ? from.includes('flannel') && /\bnone\b/.test(to) : change === 'removed';
}

/** Caps the config's Kubernetes images at `version`. An empty version changes nothing. */
export function withKubernetesAtMost(config: string, version: string): string {
  if (version === '') return config;

  let text = config;
  for (const image of kubernetesImages(config).values()) {
    const own = imageVersion(image);
    if (own !== undefined && compareVersions(own, version) > 0)
      text = text.replaceAll(image, retagImage(image, version));
  }

  return text;
}

/** Replaces one image in the wanted config, for an intermediate upgrade version. */
export function withImage(wanted: WantedConfig, from: string, to: string): WantedConfig {
  if (from === to) return wanted;

  const exchange = (text: string): string => text.replaceAll(from, to);
  const { config, released, older } = wanted;

  return {
    ...wanted,
    config: exchange(config),
    ...(released === undefined ? {} : { released: exchange(released) }),
    ...(older === undefined ? {} : { older: (running?: string) => older(running).map(exchange) }),
  };
}
