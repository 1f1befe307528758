/** Reports each patch key that the node's Talos version does not know, with its position and the closest valid key. */
import { byRule } from '../reference/rules/rules.ts';
import type { Finding } from '../spec/finding.ts';
import type { NodeSpec, Patch } from '../spec/model.ts';
import { decodeDocuments } from '../talos/documents/decode.ts';
import { pathText } from '../talos/documents/finding.ts';
import { positionInPatch } from './patch-place.ts';

/** Returns nothing if the patch is valid, or is invalid for a reason other than its keys. */
export function unknownPatchKeys(patch: Patch, node: NodeSpec): readonly Finding[] {
  return decodeDocuments(patch.text, node.talos).problems.flatMap((problem) => {
    const key = problem.path.at(-1);
    // `$patch: delete` is a patch directive, not a document key.
    if (typeof key !== 'string' || key.startsWith('$')) return [];

    const where = positionInPatch(patch, problem.path, problem.position);
    return [
      {
        ...byRule('patch-unknown-key'),
        message: `Talos ${node.talos} has no key \`${pathText([...problem.path.slice(0, -1), shownKey(key, patch)])}\`${problem.document?.kind === 'v1alpha1' ? '' : ` in ${problem.document?.kind}`}`,
        node: node.name,
        hint: problem.hint,
        where,
      },
    ];
  });
}

/** In `{password:a,b}`, YAML takes both halves of the value for keys. Only a word that was written with its colon is quoted whole. */
function shownKey(key: string, { text }: Patch): string {
  const isWrittenAsKey = ['', '"', "'", ' '].some((end) => text.includes(`${key}${end}:`));

  return isWrittenAsKey && !/[:=]/.test(key) ? key : `${/^[\w.-]+[:=]/.exec(key)?.[0] ?? ''}…`;
}
