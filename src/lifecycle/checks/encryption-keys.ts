/**
 * Talos opens a volume with one of the keys of its config, and only then writes the others into the LUKS header (siderolabs/talos
 * internal/pkg/encryption Handler.Open). With new keys alone the volume stays locked from the next boot on.
 */
import { fieldsOf, listField } from '../../record.ts';
import { shellWord } from '../../shell-word.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import type { ObservedVolume } from '../facts/observation.ts';
import { parseConfig } from '../machine-config/canonical.ts';
import type { ConfigDifference } from '../machine-config/diff.ts';
import { about } from './node-finding.ts';

export interface KeyChange {
  readonly document: string;
  /** No key of the running config stays. */
  readonly locksOut: boolean;
  /** The file has no encryption for it any more. */
  readonly isDropped?: true;
}

/** Of the documents from which a key goes. */
export function keyChanges(differences: readonly ConfigDifference[], wanted: string): readonly KeyChange[] {
  const keys = differences.filter(({ path }) => /^encryption\.keys\[\d+\]$/.test(path));
  const documents = new Set(keys.flatMap(({ document, change }) => (change === 'removed' ? document : [])));
  return [...documents].map((document) => {
    const all = listField(fieldsOf(fieldsOf(parseConfig(wanted).get(document))['encryption']), 'keys');
    const added = keys.filter((key) => key.document === document && key.change === 'added');
    return { document, locksOut: added.length === all.length };
  });
}

/** A user volume without its document is only unmounted. Talos' own volumes are needed for the boot, with or without one. */
export function lostEncryption(
  differences: readonly ConfigDifference[],
  volumes: readonly ObservedVolume[],
): readonly KeyChange[] {
  return volumes
    .filter(({ isEncrypted }) => isEncrypted)
    .map(({ id }) => `VolumeConfig/${id}`)
    .filter((document) =>
      differences.some(
        (one) => one.document === document && one.change === 'removed' && /^(encryption(\.provider)?)?$/.test(one.path),
      ),
    )
    .map((document) => ({ document, locksOut: true, isDropped: true }));
}

export function keyFinding(node: NodeSpec, { document, locksOut, isDropped }: KeyChange): Finding {
  if (isDropped === true)
    return about(node, {
      severity: 'error',
      rule: 'encryption-removed',
      message: `${node.name}: the volume of ${document} is encrypted, and the file has no keys for it: the node would not boot`,
      hint: `Write its \`encryption\` into the file. It ends only with a new install: \`ichor reset ${shellWord(node.name)} system-disk\`.`,
    });
  const reboot = `\`ichor reboot ${shellWord(node.name)}\``;
  return about(
    node,
    locksOut
      ? {
          severity: 'error',
          rule: 'encryption-keys-replaced',
          message: `${node.name}: ${document} keeps none of its keys: nothing would open the volume after the next boot`,
          hint: `Add the new key in another slot beside the old one, apply, and ${reboot}. Then take the old one out.`,
        }
      : {
          severity: 'warning',
          rule: 'encryption-key-removed',
          message: `${node.name}: ${document} loses a key; one that stays opens the volume only if the node has booted with it`,
          hint: `If it was added since the last boot, ${reboot} first.`,
        },
  );
}
