/**
 * Names a config difference by the key that the user wrote. From Talos 1.12 on, keys of the cluster file and v1alpha1 fields of patches are
 * rendered into documents whose names the file does not have.
 */
import { memoizeByObject } from '../../base/once.ts';
import { optional } from '../../base/record.ts';
import { leavesOf } from '../../render/patch-place.ts';
import type { Cluster, NodeSpec } from '../../spec/model.ts';
import { createPatchReader } from '../../spec/patch-facts.ts';
import { SUCCESSORS } from '../../talos/migrate/successors.ts';
import { isWithinPath, withContentShown, type ConfigDifference } from './diff.ts';

/**
 * One difference for each setting, with the user's key as its path. It keeps Talos' name if the user wrote that, or nothing. The result is
 * only for display: it matches no step.
 */
export function asWritten(cluster: Cluster, node: string, difference: ConfigDifference): readonly ConfigDifference[] {
  const spec = cluster.nodes.find(({ name }) => name === node);
  if (spec === undefined) return [difference];
  const { content, ...shown } = withContentShown(difference);
  const parts = content?.settings?.map((setting) => ({ ...shown, ...setting })) ?? [];
  const kept = { ...optional('lines', content?.lines), ...optional('variable', content?.variable) };
  const whole = Object.keys(kept).length === 0 ? shown : { ...shown, content: kept };
  return (parts.length === 0 ? [whole] : parts).map((part) => renamed(cluster, spec, part));
}

function renamed(cluster: Cluster, node: NodeSpec, difference: ConfigDifference): ConfigDifference {
  const { document, path, change, from, to } = difference;
  const older = olderFormOf(difference);
  if (older === undefined || isPatched(cluster, node, document, path)) return difference;
  const unwrapped = (text: string | undefined): string | undefined =>
    older.item === undefined ? text : text?.replaceAll(new RegExp(`\\{${older.item}: ([^,{}]*)\\}`, 'g'), '$1');
  const named = (name: string): ConfigDifference => ({
    ...difference,
    ...optional('from', unwrapped(from)),
    ...optional('to', unwrapped(to)),
    document: 'v1alpha1',
    path: name,
  });
  if (isPatched(cluster, node, 'v1alpha1', older.path)) return named(older.path);
  const own = ownKeyOf(cluster, node, older.path, to);
  if (own?.isSet === true) return named(own.name);
  if (change !== 'removed' || document === 'v1alpha1') return difference;
  // The file no longer has the setting. Its neighbours may tell the form that it had; otherwise both names are given.
  if (isPatched(cluster, node, document, '')) return difference;
  if (isPatched(cluster, node, 'v1alpha1', older.field)) return named(older.path);
  return named(`${own?.name ?? older.path} (${document.replace(/\/.*/, '')})`);
}

interface OlderForm {
  readonly field: string;
  /** The setting's path, at or below `field`. */
  readonly path: string;
  readonly item?: string | undefined;
}

function olderFormOf({ document, path }: ConfigDifference): OlderForm | undefined {
  if (document === 'v1alpha1') return { field: path, path };
  const [kind, name] = document.split(/\/(.*)/s);
  const found = SUCCESSORS.find(
    (one) => one.kind === kind && isWithinPath(path, one.path) && one.field.includes('NAME') === (name !== undefined),
  );
  if (found === undefined) return undefined;
  const field = found.field.replace('NAME', () => name ?? '');
  const rest = found.path === '' && path !== '' ? `.${path}` : path.slice(found.path.length);
  return { field, path: `${field}${rest}`, item: found.item };
}

const patchReaderOf = memoizeByObject((_cluster: Cluster) => createPatchReader());

/** A list counts as a whole, since its positions in a patch are not those in the config. */
function isPatched(cluster: Cluster, node: NodeSpec, document: string, path: string): boolean {
  const whole = path.replace(/\[.*/s, '');
  return patchReaderOf(cluster)(node).documents.some(
    ({ kind, name, value }) =>
      (name === undefined ? kind : `${kind}/${name}`) === document &&
      leavesOf(value).some(({ keys }) => isWithinPath(keys.join('.'), whole)),
  );
}

/** The key of the cluster file that is rendered to this v1alpha1 path. */
function ownKeyOf(
  { network, certSANs }: Cluster,
  node: NodeSpec,
  path: string,
  value = '',
): { readonly name: string; readonly isSet: boolean } | undefined {
  if (/^(machine|cluster\.apiServer)\.certSANs\[/.test(path))
    return { name: 'certSANs', isSet: [...certSANs, ...node.certSANs].includes(value) };
  const servers = (key: 'nameservers' | 'timeservers'): readonly [string, boolean] => [
    node[key].join() === network[key].join() ? `network.${key}` : key,
    node[key].length > 0,
  ];
  const entry = path.split('.').slice(2).join('.');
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
    if (isWithinPath(path, field)) return { name: `${key}${path.slice(field.length)}`, isSet };
  return undefined;
}
