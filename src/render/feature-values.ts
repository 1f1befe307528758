/** Traces the values of a node's config to the features that set them, so that a plan can name the feature in their place. */
import { featureImage } from '../spec/node-features.ts';
import type { RenderInput } from './layers.ts';
import { findSourceLayer, replay, settingLeaves, type Replay } from './provenance.ts';

export interface TracedValue {
  /** `v1alpha1`, `Kind` or `Kind/name` */
  readonly document: string;
  readonly path: string;
  /** Absent if Talos, another key of the file or a patch has the last word. */
  readonly feature: string | undefined;
  /** The value that Talos generates at this path. */
  readonly generated: string | undefined;
}

/** Every value of the final config. The image's modules and sysctls are those of the features. */
export function traceToFeatures(input: RenderInput): readonly TracedValue[] {
  const { modules, sysctls } = featureImage(input.cluster, input.node);
  const image = {
    ...input.image,
    modules: modules.map(({ value }) => value),
    sysctls: Object.fromEntries(sysctls.map(({ value }) => value)),
  };
  const ofImage = new Map<unknown, string>([
    ...modules.map(({ value, feature }) => [value.name, feature] as const),
    ...sysctls.map(({ value: [name], feature }) => [name, feature] as const),
  ]);
  const replayed = replay({ ...input, image });
  const { snapshots } = replayed;
  const generated = new Map(valuesIn(snapshots[0]).map((one) => [`${one.document} ${one.path}`, one.value]));

  return valuesIn(snapshots.at(-1)).map(({ document, path, name, keys, value }) => {
    const layer = findSourceLayer(replayed, name, keys);
    const [key, feature, part] = snapshots.find((one) => one.layer === layer)?.from ?? [];
    const needing = part === 'hardware' ? (ofImage.get(keys.at(-1)) ?? ofImage.get(name.name ?? value)) : undefined;

    return {
      document,
      path,
      feature: key === 'features' ? feature : needing,
      generated: generated.get(`${document} ${path}`),
    };
  });
}

function valuesIn(snapshot: Replay['snapshots'][number] | undefined) {
  return (snapshot?.documents ?? []).flatMap(({ kind = 'v1alpha1', name, value: whole }) =>
    settingLeaves(whole).map(({ keys, value }) => ({
      name: { kind, name },
      keys,
      document: name === undefined ? kind : `${kind}/${name}`,
      path: keys
        .map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`))
        .join('')
        .slice(1),
      value,
    })),
  );
}
