/** Builds the `literal` key of an imported cluster file, which lists the `${NAME}` strings that are not variables. */
import { findUnfilledValues } from '../unfilled.ts';
import type { SpecDraft } from './draft.ts';

/** The old tool sent `documents` to the nodes, so any remaining `${NAME}` that is not a variable is an intended literal. */
export function withLiterals(
  draft: SpecDraft,
  documents: readonly { readonly value: unknown }[],
  variables: readonly string[] = [],
): SpecDraft {
  const filled = variables.map((name) => `\${${name}}`);
  const texts = documents.flatMap(({ value }) => findUnfilledValues(value, filled).map(({ text }) => text));
  return texts.length === 0 ? draft : { ...draft, values: { ...draft.values, literal: [...new Set(texts)] } };
}
