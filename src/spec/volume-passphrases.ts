/** A volume's passphrase may be a secret reference. Such volumes are resolved along with the features' secrets, as a pseudo-feature. */
import { fieldsOf, isRecord, listField, type Fields } from '../base/record.ts';
import type { Cluster, NodeSpec, SecretReference, Volume } from './model.ts';
import type { ResolvedFeature } from './node-features.ts';

export const VOLUMES = 'volumes';
/** No other secret has this sample, so a comparison can leave out passphrases alone. */
export const PASSPHRASE_SAMPLE = 'passphrase-sample-of-a-rehearsal';

/** Each key's passphrase as it is written, by the key's index. A key of another kind has none. */
export function writtenPassphrases(encryption: Fields): readonly unknown[] {
  return listField(encryption, 'keys').map((key) => fieldsOf(fieldsOf(key)['static'])['passphrase']);
}

/** The `encryption` of each volume that has a reference, by node and volume. Empty if no volume has one. */
export function referencedPassphrases({ nodes }: Cluster): readonly ResolvedFeature[] {
  const ofNodes = nodes.flatMap(({ name, volumes }) => {
    const referring = volumes.flatMap(({ name: volume, encryption }) =>
      encryption !== undefined && writtenPassphrases(encryption).some(isRecord) ? [[volume, encryption] as const] : [],
    );

    return referring.length === 0 ? [] : [[name, Object.fromEntries(referring)] as const];
  });

  return ofNodes.length === 0 ? [] : [{ name: VOLUMES, options: {}, ofNodes: Object.fromEntries(ofNodes) }];
}

/** Returns the volume with values in place of its references. */
export function withPassphrases(volume: Volume, node: NodeSpec, resolved: readonly ResolvedFeature[]): Volume {
  const encryption = resolved.find(({ name }) => name === VOLUMES)?.ofNodes?.[node.name]?.[volume.name];

  return isRecord(encryption) ? { ...volume, encryption } : volume;
}

/**
 * Drops the line break that an editor or `echo` has added. Spaces are part of a passphrase, and so is every character of a SOPS value,
 * which is YAML like the cluster file.
 */
export function passphraseFrom(value: string, { kind }: SecretReference): string {
  return kind === 'sops' ? value : value.replace(/[\r\n]+$/, '');
}
