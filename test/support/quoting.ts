/** The recorded cases of how Talos quotes a string (`test/fixtures/talos/canonical/quoting-MINOR.jsonl`). */
import type { PlainObject } from '../../src/talos/documents-text.ts';

export interface Quoting {
  readonly place: 'map value' | 'map key' | 'free form';
  readonly word: string;
  /** Absent if Talos rejects the input. */
  readonly text?: string;
}

export function placed(place: Quoting['place'], word: string): PlainObject {
  if (place === 'free form')
    return { version: 'v1alpha1', machine: { kubelet: { extraConfig: { k: word, l: [word] } } } };
  return { version: 'v1alpha1', machine: { sysctls: place === 'map value' ? { k: word } : { [word]: 'v' } } };
}

export function asciiJson(value: object): string {
  return JSON.stringify(value).replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
