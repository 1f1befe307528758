/** Lists the kinds that rules need directly, so that such a rule takes no reader of its own. */
import type { Kind, ListOnce } from '../../kubernetes/kinds/kind.ts';
import type { KubernetesEvidence } from '../evidence.ts';
import { keyOf } from '../needs.ts';
import type { Rule } from '../rule.ts';
import type { Source } from '../sources.ts';
import type { UnreadLog } from './unread-log.ts';

type Objects = NonNullable<KubernetesEvidence['objects']>;

/** The kinds of the rules that run on these sources. */
export function neededKinds(rules: readonly Rule[], sources: readonly Source[]): readonly Kind[] {
  const needs = rules
    .filter(({ reads }) => reads?.every((source) => sources.includes(source)))
    .flatMap(({ needs: required = [], uses = [] }) => [...required, ...uses]);

  return [...new Set(needs.filter((need) => typeof need !== 'string'))];
}

export async function readKinds(kinds: readonly Kind[], list: ListOnce, log: UnreadLog): Promise<Objects> {
  const entries = kinds.map((kind) =>
    list(kind).then(
      (objects) => [[keyOf(kind), objects] as const],
      (reason: unknown) => log.add(kind, reason) ?? [],
    ),
  );

  return Object.fromEntries((await Promise.all(entries)).flat());
}
