/** Explains machine config documents: their kinds, their fields, and the Talos version that introduced them. */
import { releaseWithTables, TALOS_MINORS, type TalosMinor } from '../../catalog/versions.ts';
import { fieldFacts } from '../../talos/documents/explain.ts';
import { documentTable } from '../../talos/documents/tables.ts';
import type { Answer } from './answer.ts';

export function documentKinds(talos: string): readonly string[] {
  return [...documentTable(releaseWithTables(talos).minor).kinds.keys()].filter((kind) => kind !== 'v1alpha1');
}

/** Lists each document kind with its fields. */
export function documentList(talos: string): readonly (readonly [kind: string, fields: string])[] {
  const { kinds, types } = documentTable(releaseWithTables(talos).minor);
  return documentKinds(talos).map((kind) => {
    const fields = types.get(kinds.get(kind)?.root ?? '')?.fields ?? [];
    return [kind, fields.flatMap(({ key }) => (['apiVersion', 'kind', 'name'].includes(key) ? [] : [key])).join(', ')];
  });
}

/** Explains a term such as `UserVolumeConfig`, `UserVolumeConfig.provisioning.maxSize` or `machine.install`. */
export function documentAnswers(term: string, talos: string): readonly Answer[] {
  const minor = releaseWithTables(talos).minor;
  const [head = '', ...rest] = term.split('.');
  const table = documentTable(minor);
  if (rest.length === 0 && head !== 'machine' && head !== 'cluster') {
    const kind = table.kinds.get(head);
    const fields = kind === undefined ? undefined : table.types.get(kind.root)?.fields;
    if (kind === undefined || fields === undefined) return otherMinorAnswers(head, minor);

    const lines = [
      `A Talos ${minor} config document${kind.named ? '. A config can have several, with different names' : ''}.`,
      ...fields.map(({ key }) => `${key}: ${fieldFacts(head, [key], minor)?.type ?? 'anything'}`),
    ];

    return [{ kind: 'document', title: head, lines }];
  }

  const isKind = table.kinds.has(head);
  const facts = isKind ? fieldFacts(head, rest, minor) : fieldFacts('v1alpha1', [head, ...rest], minor);
  if (facts === undefined) return [];

  const lines = [
    `${facts.type}${facts.values.length === 0 ? '' : `: ${facts.values.join(', ')}`}.`,
    `In Talos ${facts.since}${facts.since === '1.11' ? ' or before' : ''} and later. Patches: ${facts.merge}.`,
    ...(facts.keys.length === 0 ? [] : [`Keys: ${facts.keys.join(', ')}.`]),
  ];

  return [{ kind: 'field', title: term, lines }];
}

function otherMinorAnswers(kind: string, minor: TalosMinor): readonly Answer[] {
  const known = TALOS_MINORS.filter((other) => documentTable(other).kinds.has(kind));
  const [first] = known;
  if (first === undefined) return [];

  const isLater = TALOS_MINORS.indexOf(first) > TALOS_MINORS.indexOf(minor);
  const when = isLater ? `in Talos ${first} and later` : `up to Talos ${known.at(-1) ?? first}`;

  return [
    {
      kind: 'document',
      title: kind,
      lines: [`This document exists ${when}, so Talos ${minor} rejects it. \`--talos v${first}.0\` shows its fields.`],
    },
  ];
}
