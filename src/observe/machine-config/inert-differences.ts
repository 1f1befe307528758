/**
 * Marks config differences that do not affect a running node. The installer is read only during an install, and two manifest texts may
 * describe the same objects. Talos never removes a manifest's objects (siderolabs/talos k8s/manifest_apply.go).
 */
import { isDeepStrictEqual } from 'node:util';
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import { configValues } from '../../talos/config-values.ts';
import type { ConfigDifference } from './diff.ts';
import { isImageOf } from './kubernetes-images.ts';
import { INLINE_MANIFESTS } from '../../talos/settings/rows/manifests.ts';
import { IGNORED_SINCE_1_12 } from '../../talos/settings/rows/host.ts';
import { INSTALLER_IMAGE, INSTALL_WIPE } from '../../talos/settings/rows/storage.ts';

type Difference = Pick<ConfigDifference, 'document' | 'path' | 'from' | 'to'>;

export interface ComparedConfigs {
  readonly running: string;
  readonly wanted: string;
}

export function withInertMarked<T extends Difference>(
  differences: readonly T[],
  configs: ComparedConfigs,
): readonly (T & Pick<ConfigDifference, 'isInert'>)[] {
  let bringsNothing: boolean | undefined;
  return differences.map((difference) => {
    const isInert =
      (isInstallerChange(difference) && !changesBoot(difference)) ||
      (isImageOf('kube-proxy', difference) && [configs.running, configs.wanted].every(hasNoProxy)) ||
      (isInlineManifestChange(difference) && (bringsNothing ??= hasAllObjects(configs)));
    return isInert ? { ...difference, isInert } : difference;
  });
}

/** True if kube-proxy is disabled, in which case its image is neither run nor upgraded. */
function hasNoProxy(config: string): boolean {
  return (configValues(config) ?? [])
    .map(fieldsOf)
    .some((document) =>
      document['kind'] === 'KubeProxyConfig'
        ? document['enabled'] === false
        : fieldsOf(fieldsOf(document['cluster'])['proxy'])['disabled'] === true,
    );
}

export function isIgnoredByTalos(difference: Difference, talos: string): boolean {
  return IGNORED_SINCE_1_12.is(difference) && isAtLeastMinor(talos, '1.12');
}

export function isInstallerImageChange(difference: Difference): boolean {
  return INSTALLER_IMAGE.is(difference);
}

function isInstallerChange(difference: Difference): boolean {
  return INSTALLER_IMAGE.is(difference) || INSTALL_WIPE.is(difference);
}

/** True if the installer's platform or Secure Boot setting changes. The image content is the same, so no upgrade is planned. */
export function changesBoot(difference: Difference): boolean {
  if (!isInstallerChange(difference)) return false;
  const from = parseInstallerImage(difference.from ?? '');
  const to = parseInstallerImage(difference.to ?? '');
  if (from.kind !== 'factory' || to.kind !== 'factory') return false;
  return from.secureboot !== to.secureboot || (from.platform ?? to.platform) !== (to.platform ?? from.platform);
}

/** True if the node has a signed installer, and the file asks for an unsigned one. */
export function dropsSecureBoot(difference: Difference): boolean {
  const isSigned = (image = ''): boolean => {
    const parsed = parseInstallerImage(image);
    return parsed.kind === 'factory' && parsed.secureboot;
  };
  return changesBoot(difference) && isSigned(difference.from) && !isSigned(difference.to);
}

export function isInlineManifestChange(difference: Difference): boolean {
  return INLINE_MANIFESTS.has(difference);
}

/** Whether the running config has every object of the wanted one, with the same content. */
function hasAllObjects({ running, wanted }: ComparedConfigs): boolean {
  const present = objectsIn(running);
  const needed = objectsIn(wanted);
  if (present === undefined || needed === undefined) return false;
  return [...needed].every(([name, object]) => isDeepStrictEqual(present.get(name), object));
}

/** The objects of the inline manifests, keyed by name. Undefined if a manifest cannot be parsed. */
export function objectsIn(config: string): ReadonlyMap<string, Fields> | undefined {
  const objects = new Map<string, Fields>();
  for (const text of (configValues(config) ?? []).map(fieldsOf).flatMap(manifestsOf)) {
    const values = configValues(text);
    if (values === undefined) return undefined;
    for (const object of values.map(fieldsOf).flatMap(itemsOf)) objects.set(nameOf(object), object);
  }

  return objects;
}

function manifestsOf(document: Fields): readonly string[] {
  if (document['kind'] === 'KubeInlineManifestConfig') return [textField(document, 'manifest') ?? ''];
  const manifests = listField(fieldsOf(document['cluster']), 'inlineManifests');
  return manifests.map((manifest) => textField(fieldsOf(manifest), 'contents') ?? '');
}

function itemsOf(object: Fields): readonly Fields[] {
  const items = listField(object, 'items');
  return textField(object, 'kind')?.endsWith('List') === true ? items.map(fieldsOf) : [object];
}

/** An object's key, without the API version, which does not affect its identity. */
function nameOf(object: Fields): string {
  const [group = '', version] = (textField(object, 'apiVersion') ?? '').split('/');
  const { name, namespace = 'default' } = fieldsOf(object['metadata']);
  return [version === undefined ? '' : group, object['kind'], namespace, name].map(String).join(' ');
}
