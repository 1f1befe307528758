/** Serialises a setting's fragments as a single patch. */
import { stringify } from 'yaml';
import type { Fragment } from './setting.ts';

export function renderFragments(fragments: readonly Fragment[]): string {
  // Quote every string, so that a YAML 1.1 parser cannot mistake it for another type.
  return fragments
    .map((fragment) =>
      stringify(fragment, { defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN', lineWidth: 0 }),
    )
    .join('---\n');
}
