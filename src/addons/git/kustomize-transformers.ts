/** Changes objects as a kustomization says, in Kustomize's order. A key that Ichor does not know makes their result unknown. */
import { fieldsOf, listField, textField, type Fields } from '../../base/record.ts';
import { nameOf, withDoubts, type Doubts, type GitDocument } from './held-chart.ts';
import { withFields, withPatch, withReplacement, type Patch } from './kustomize-patches.ts';

/** Reads what a kustomization refers to. */
export interface Inputs {
  patch(entry: unknown): Patch;
  /** The maps in a file, or in the list that it holds. */
  maps(path: string): Doubts & { readonly maps: readonly Fields[] };
}

/** The keys that Ichor applies, and those that change no custom resource. */
const KNOWN_KEYS = new Set(
  `resources bases components configMapGenerator secretGenerator generatorOptions helmCharts helmGlobals
  patchesStrategicMerge patches patchesJson6902 namespace namePrefix nameSuffix labels commonLabels commonAnnotations
  images replacements configurations apiVersion kind metadata buildMetadata sortOptions replicas generators validators`.split(
    /\s+/,
  ),
);

export function transformed(
  start: readonly GitDocument[],
  { file, fields }: GitDocument,
  inputs: Inputs,
): readonly GitDocument[] {
  let objects = start;
  const patch = (key: string): void => {
    for (const entry of listField(fields, key)) objects = withPatch(objects, inputs.patch(entry));
  };
  patch('patchesStrategicMerge');
  patch('patches');
  objects = withMetadata(objects, fields);
  patch('patchesJson6902');
  const doubts: Doubts[] = [];

  for (const entry of listField(fields, 'replacements').map(fieldsOf)) {
    const path = textField(entry, 'path');
    const { maps, ...doubt } = path === undefined ? { maps: [entry] } : inputs.maps(path);
    doubts.push(doubt);
    for (const replacement of maps) objects = withReplacement(objects, replacement, file);
  }

  const unknownKeys = Object.keys(fields).filter((key) => !KNOWN_KEYS.has(key));
  for (const path of listField(fields, 'configurations')) {
    const { maps, ...doubt } = inputs.maps(String(path));
    doubts.push(doubt);
    // Anything else extends a transformer to more fields.
    if (maps.flatMap(Object.keys).some((key) => key !== 'nameReference')) unknownKeys.push('configurations');
  }

  if (listField(fields, 'labels').some((entry) => 'fields' in fieldsOf(entry))) unknownKeys.push('labels');
  const effectsOf = (keys: readonly string[]): Doubts => ({
    unknown: keys.map((key) => `the effect of \`${key}\` in ${file}`),
  });
  const images = listField(fields, 'images').map((image) => `"image":"${String(fieldsOf(image)['name'])}`);
  if (doubts.length + unknownKeys.length + images.length === 0) return objects;

  return objects.map((object) => {
    // Kustomize changes every list of containers, also in a release's values.
    const text = images.length === 0 ? '' : JSON.stringify(object.fields);
    const hasImage = /"(?:containers|initContainers)":\[/.test(text) && images.some((image) => text.includes(image));
    return withDoubts(object, ...doubts, effectsOf([...unknownKeys, ...(hasImage ? ['images'] : [])]));
  });
}

function withMetadata(objects: readonly GitDocument[], fields: Fields): readonly GitDocument[] {
  const [namespace, prefix = '', suffix = ''] = ['namespace', 'namePrefix', 'nameSuffix'].map((key) =>
    textField(fields, key),
  );
  const pairs = listField(fields, 'labels').map((entry) => fieldsOf(entry)['pairs']);
  const labels = [...pairs, fields['commonLabels']].flatMap((map) => Object.entries(fieldsOf(map)));
  const annotations = Object.entries(fieldsOf(fields['commonAnnotations']));
  if (namespace === undefined && prefix + suffix === '' && labels.length + annotations.length === 0) return objects;

  return objects.map((object) => {
    const old = fieldsOf(object.fields['metadata']);
    const { name } = nameOf(object);
    const names =
      object.fields['kind'] === 'Namespace'
        ? { name: namespace ?? name }
        : { name: `${prefix}${name}${suffix}`, namespace: namespace ?? old['namespace'] };
    const metadata = {
      ...old,
      ...names,
      ...(labels.length > 0 && { labels: { ...fieldsOf(old['labels']), ...Object.fromEntries(labels) } }),
      ...(annotations.length > 0 && {
        annotations: { ...fieldsOf(old['annotations']), ...Object.fromEntries(annotations) },
      }),
    };

    return withFields(object, { ...object.fields, metadata });
  });
}
