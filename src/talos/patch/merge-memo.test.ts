import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { documentValue } from '../../../test/conformance/random-config.ts';
import { messageOf } from '../../base/errors.ts';
import { TALOS_MINORS } from '../../catalog/versions.ts';
import { documentTable } from '../documents/tables.ts';
import { encodeTyped, readDocuments, type ConfigDocument } from '../values/document.ts';
import { SharedValues } from '../values/shared-values.ts';
import { isStruct, type GoValue } from '../values/value.ts';
import { WrittenForms } from '../values/written-forms.ts';
import type { LoadedPatch } from './load-patch.ts';
import { createPatcher, type Patcher } from './patch.ts';

interface Case {
  readonly documents: readonly ConfigDocument[];
  readonly patches: readonly LoadedPatch[];
}

function read(patcher: Patcher, config: string, patches: readonly string[]): Case {
  return { documents: readDocuments(config, patcher.context), patches: patches.map((text) => patcher.load(text)) };
}

/** Marks the values as shared, as the renderer does for values that many nodes have in common. */
function share(shared: SharedValues, { documents, patches }: Case): void {
  const parts = patches.flatMap((patch) => (patch.kind === 'strategic' ? patch.parts : []));
  for (const part of [...documents, ...parts]) if (part.kind === 'typed') shared.addAll(part.value);
}

/** Applies all patches twice. Returns the config and the warnings, or the error. */
function patched(patcher: Patcher, { documents, patches }: Case, forms?: WrittenForms): unknown {
  try {
    let current = documents;
    const warnings: unknown[] = [];

    for (const patch of [...patches, ...patches]) {
      const step = patcher.apply(current, patch);
      current = step.documents;
      warnings.push(...step.warnings);
    }

    return [encodeTyped(current, { ...patcher.context, ...(forms === undefined ? {} : { forms }) }), warnings];
  } catch (error) {
    return messageOf(error);
  }
}

describe('the merge cache', () => {
  test.each(TALOS_MINORS)('gives the same result as an uncached merge on Talos %s', async (minor) => {
    const table = documentTable(minor);
    const document = fc
      .constantFrom('v1alpha1', 'v1alpha1', ...table.kinds.keys())
      .chain((kind) => documentValue(table, kind));
    const text = document.map((value) => stringify(value, { version: '1.1' }));
    const legacy = documentValue(table, 'v1alpha1').map((value) => stringify(value, { version: '1.1' }));

    await fc.assert(
      fc.property(legacy, fc.array(text, { minLength: 1, maxLength: 3 }), (config, patches) => {
        const plain = createPatcher(minor, { keepSelectors: true });
        const shared = new SharedValues();
        const remembering = createPatcher(minor, { keepSelectors: true, shared });
        const one = read(remembering, config, patches);
        share(shared, one);
        const forms = new WrittenForms(shared);

        const again = patched(plain, read(plain, config, patches));

        // The second call gets its merges and written forms from the cache.
        expect(patched(remembering, one, forms)).toEqual(again);
        expect(patched(remembering, one, forms)).toEqual(again);
      }),
      { numRuns: 50 },
    );
  });

  test('returns the same object for shared values, and a new object for unshared values', () => {
    const shared = new SharedValues();
    const patcher = createPatcher('1.13', { keepSelectors: true, shared });
    const config = 'machine: { kubelet: { image: a } }\ncluster: { network: { dnsDomain: b } }\n';
    const one = read(patcher, config, ['cluster: { network: { dnsDomain: c } }\n']);
    share(shared, one);
    const own = read(patcher, config, []);
    const clusterOf = (documents: readonly ConfigDocument[]): GoValue | undefined => {
      const [patch] = one.patches;
      const [document] = patch === undefined ? [] : patcher.apply(documents, patch).documents;
      return document?.kind === 'typed' ? document.value.fields.get('cluster') : undefined;
    };

    const first = clusterOf(one.documents);
    const second = clusterOf(one.documents);
    const other = clusterOf(own.documents);

    expect(isStruct(first)).toBe(true);
    expect(second).toBe(first);
    expect(other).not.toBe(first);
    expect(other).toEqual(first);
  });
});
