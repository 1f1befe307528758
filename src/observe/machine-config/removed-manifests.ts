/** The objects of inline manifests that leave a config. Neither Talos nor Ichor deletes them. */
import type { ConfigDifference } from './diff.ts';
import { fieldsOf, textField } from '../../base/record.ts';
import { findFeature } from '../../catalog/features/features.ts';
import { isInlineManifestChange, objectsIn } from './inert-differences.ts';
import { isWholeDocument, nameOfDocument } from '../../talos/settings/setting.ts';

export interface LeftObject {
  /** `runtimeclass.node.k8s.io/kata`, as kubectl takes it. */
  readonly name: string;
  readonly namespace?: string;
}

/** Undefined if there are none, or if a manifest cannot be parsed. */
export function leftObjects(running: string, wanted: string): readonly LeftObject[] | undefined {
  const present = objectsIn(running);
  const kept = objectsIn(wanted);
  const left = [...(present ?? [])].flatMap(([key, object]): LeftObject[] => {
    if (kept?.has(key) !== false) return [];

    const metadata = fieldsOf(object['metadata']);
    const group = /^(.+)\//.exec(textField(object, 'apiVersion') ?? '')?.[1];
    const kind = textField(object, 'kind');
    const name = textField(metadata, 'name');
    const namespace = textField(metadata, 'namespace');
    if (kind === undefined || name === undefined) return [];

    return [
      {
        name: `${[kind.toLowerCase(), group ?? []].flat().join('.')}/${name}`,
        ...(namespace !== undefined && { namespace }),
      },
    ];
  });

  return left.length === 0 ? undefined : left;
}

/** The feature whose whole manifest the difference removes. */
export function featureOfRemovedManifest(difference: ConfigDifference): string | undefined {
  const { change, from = '' } = difference;
  if (change !== 'removed' || !isInlineManifestChange(difference)) return undefined;
  const name = isWholeDocument(difference) ? (nameOfDocument(difference) ?? '') : from;
  const feature = /^feature-([\w-]+)$/.exec(name)?.[1];
  return feature !== undefined && findFeature(feature).kind === 'exact' ? feature : undefined;
}
