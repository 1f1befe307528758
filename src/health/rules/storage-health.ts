/** The shared part of the rules about replicated storage. */
import { clipText } from '../../base/clip-text.ts';
import { groupBy } from '../../base/node-names.ts';
import { longhornCures, type CureStep, type LonghornCure } from '../../kubernetes/gates/longhorn-cures.ts';
import type { StorageTrouble } from '../../kubernetes/gates/storage.ts';
import { withMore } from '../combined-verdict.ts';
import { conditional, inspect, type Remedy } from '../remedy.ts';
import type { Detection, Finder } from '../rule.ts';
import { namesOf, nodeNamed } from '../search.ts';
import { capitalised } from '../../base/capitalised.ts';
import type { With } from '../needs.ts';

const RESOURCES: Readonly<Record<string, string>> = {
  longhorn: 'volumes.longhorn.io',
  ceph: 'cephclusters.ceph.rook.io',
  cnpg: 'clusters.postgresql.cnpg.io',
};

/** One fault for each storage system. `advice` is keyed by its gate. */
export function byStorage(
  troubles: readonly StorageTrouble[],
  { storage, nodes }: With<'storage'>,
  advice: Readonly<Record<string, Remedy>>,
): readonly Detection[] {
  const lineOf = ({ gate, name, text, quotes }: StorageTrouble): string => {
    const volume = gate === 'longhorn' ? storage.longhorn?.volumes.find(({ id }) => id === name) : undefined;
    const said = quotes.slice(0, 3).map((quote) => `"${clipText(quote.replaceAll(/\s+/g, ' ').trim(), 200)}"`);
    const named = text.replace(name, () => volume?.name ?? name);
    return said.length === 0 ? named : `${named}: ${said.join(', ')}`;
  };
  return [...groupBy(troubles, ({ gate }) => gate)].map(([gate, own]) => {
    const lines = own.map(lineOf);
    const { namespace, name } = own[0];
    const look = inspect('kubectl -n', namespace, 'describe', RESOURCES[gate] ?? gate, name);

    return {
      subject: gate,
      involves: namesOf(nodes),
      evidence: lines,
      summary: () => withMore(capitalised(lines[0] ?? ''), lines.length),
      remedy: [advice[gate] ?? [], ' ', look, ' shows more.'].flat(),
    };
  });
}

export function curesOfKind({ storage }: With<'storage'>, kind: LonghornCure['kind']): readonly LonghornCure[] {
  const longhorn = storage.longhorn;
  return longhorn === undefined ? [] : longhornCures(longhorn).filter((cure) => cure.kind === kind);
}

/** Each fault has its own subject, so that each shows its own commands. */
export function inCures(kind: LonghornCure['kind']): Finder<With<'storage'>> {
  return (evidence) =>
    curesOfKind(evidence, kind).map(({ node = '', why, steps }, index, all) => {
      const name = nodeNamed(evidence, node);
      const earlier = all.slice(0, index).filter((other) => other.node === node).length;

      return {
        ...(evidence.nodes.some((one) => one.name === name) && { node: name }),
        subject: earlier === 0 ? node : `${node}/${earlier + 1}`,
        evidence: [why],
        summary: () => why,
        remedy: remedyOf(steps),
      };
    });
}

export function remedyOf(steps: readonly CureStep[]): Remedy {
  return steps.flatMap(({ lead, commands }, step) => [
    step === 0 ? lead : ` ${lead}`,
    ...commands.flatMap(([program = '', ...rest], index) => [
      index === 0 ? ' ' : ', then ',
      conditional(program, ...rest),
    ]),
    ...(commands.length === 0 ? [] : ['.']),
  ]);
}
