/**
 * Names a config difference by the key that the user wrote. From Talos 1.12 on, keys of the cluster file and v1alpha1 fields of patches are
 * rendered into documents whose names the file does not have.
 */
import { memoizeByObject } from '../../base/once.ts';
import { leavesOf } from '../../render/patch-place.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { createPatchReader } from '../../spec/patch-facts.ts';
import { withContentShown, type ConfigDifference } from './diff.ts';
import {
  type SettingName,
  parseDocument,
  isWithinSetting,
  isLegacyField,
  pathBelow,
  wholeDocument,
  legacyField,
  settingAt,
  outermostList,
  keysOfSetting,
  entryIndex,
} from '../../talos/settings/setting.ts';
import { olderFormOf } from '../../talos/settings/successors.ts';
import { CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';

/**
 * One difference for each setting, with the user's key as its path. It keeps Talos' name if the user wrote that, or nothing. The result is
 * only for display: it matches no step.
 */
export function asWritten(cluster: Cluster, node: string, difference: ConfigDifference): readonly ConfigDifference[] {
  const spec = cluster.nodes.find(({ name }) => name === node);
  if (spec === undefined) return [difference];

  const { content, ...shown } = withContentShown(difference);
  const parts = content?.settings?.map((setting) => ({ ...shown, ...setting })) ?? [];
  const kept = {
    ...(content?.lines !== undefined && { lines: content?.lines }),
    ...(content?.variable !== undefined && { variable: content?.variable }),
    ...(content?.item !== undefined && { item: content?.item }),
    ...(content?.parts !== undefined && { parts: content?.parts }),
  };
  const whole = Object.keys(kept).length === 0 ? shown : { ...shown, content: kept };

  return (parts.length === 0 ? [whole] : parts).map((part) => renamed(cluster, spec, part));
}

function renamed(cluster: Cluster, node: NodeSpec, difference: ConfigDifference): ConfigDifference {
  const { document, change, from, to } = difference;
  const older = olderFormOf(difference);
  if (older === undefined || isPatched(cluster, node, difference)) return difference;

  const unwrapped = (text: string | undefined): string | undefined =>
    older.item === undefined ? text : text?.replaceAll(new RegExp(`\\{${older.item}: ([^,{}]*)\\}`, 'g'), '$1');
  const named = (name: string): ConfigDifference => ({
    ...difference,
    from: unwrapped(from),
    to: unwrapped(to),
    document: 'v1alpha1',
    path: name,
  });
  if (isPatched(cluster, node, legacyField(older.path))) return named(older.path);

  const own = ownKeyOf(cluster, node, legacyField(older.path));
  if (own?.isSet === true) return named(own.name);
  if (change !== 'removed' || isLegacyField(difference)) return difference;

  // The file no longer has the setting. Its neighbours may tell the form that it had; otherwise both names are given.
  if (isPatched(cluster, node, wholeDocument(document))) return difference;
  if (isPatched(cluster, node, legacyField(older.field))) return named(older.path);

  return named(nodeKeyName(legacyField(older.path)) ?? `${own?.name ?? older.path} (${parseDocument(document).kind})`);
}

const NODE_KEYS = {
  'machine.nodeLabels': 'label',
  'machine.nodeAnnotations': 'annotation',
  'machine.nodeTaints': 'taint',
};

/** Such as `label zigbee`, which fits each of the three forms that the file may have had. */
function nodeKeyName(setting: SettingName): string | undefined {
  const [, noun] = Object.entries(NODE_KEYS).find(([field]) => isWithinSetting(setting, legacyField(field))) ?? [];
  const key = keysOfSetting(setting).slice(2).join('.');

  return noun === undefined || key === '' ? undefined : `${noun} ${key}`;
}

const patchReaderOf = memoizeByObject((_cluster: Cluster) => createPatchReader());

/** A list counts as a whole, since its positions in a patch are not those in the config. */
function isPatched(cluster: Cluster, node: NodeSpec, setting: SettingName): boolean {
  const whole = outermostList(setting);

  return patchReaderOf(cluster)(node).documents.some(
    ({ kind, name, value }) =>
      (name === undefined ? kind : `${kind}/${name}`) === whole.document &&
      leavesOf(value).some(({ keys }) => isWithinSetting(settingAt(whole.document, keys.map(String)), whole)),
  );
}

/** The key of the cluster file that is rendered to this v1alpha1 path. */
function ownKeyOf(
  { network }: Cluster,
  node: NodeSpec,
  setting: SettingName,
): { readonly name: string; readonly isSet: boolean } | undefined {
  // The file fills both of Talos' lists, also with the VIP and the endpoint. Under one name, an edit shows once.
  if (CERTIFICATE_NAMES.has(setting))
    return {
      name: `certSANs${CERTIFICATE_NAMES.isEntry(setting) ? `[${entryIndex(setting) ?? 0}]` : ''}`,
      isSet: true,
    };

  const servers = (key: 'nameservers' | 'timeservers'): readonly [string, boolean] => [
    node[key].join() === network[key].join() ? `network.${key}` : key,
    node[key].length > 0,
  ];
  const entry = keysOfSetting(setting).slice(2).join('.');
  const keys: Readonly<Record<string, readonly [key: string, isSet: boolean]>> = {
    'machine.network.nameservers': servers('nameservers'),
    'machine.time.servers': servers('timeservers'),
    'machine.network.searchDomains': ['network.searchDomains', network.searchDomains.length > 0],
    'machine.features.kubePrism': ['network.kubePrism', true],
    'machine.nodeLabels': ['labels', Object.hasOwn(node.labels, entry)],
    'machine.nodeAnnotations': ['annotations', Object.hasOwn(node.annotations, entry)],
    'machine.nodeTaints': ['taints', Object.hasOwn(node.taints, entry)],
    'cluster.controlPlane.endpoint': ['endpoint', true],
  };

  for (const [field, [key, isSet]] of Object.entries(keys))
    if (isWithinSetting(setting, legacyField(field)))
      return { name: `${key}${pathBelow(setting, legacyField(field))}`, isSet };

  return undefined;
}
