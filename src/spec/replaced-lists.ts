/** Reports a class or node list that replaces an inherited list and so drops hardware, extensions or kernel arguments. */
import { plural } from '../base/plural.ts';
import { byRule } from '../reference/rules/rules.ts';
import type { Finding } from './finding.ts';
import { keyWhereAt, treeAt, type MapTree, type Tree } from './tree.ts';

const LISTS = [['image', 'kernelArgs'], ['image', 'extensions'], ['hardware']] as const;

/** `layers` is ordered from the cluster level to the node level. */
export function replacedLists(layers: readonly MapTree[]): readonly Finding[] {
  return LISTS.flatMap((path) => {
    const findings: Finding[] = [];
    let inherited: readonly string[] = [];

    for (const layer of layers) {
      const list = treeAt(layer, path);
      if (list?.kind !== 'list') continue;

      const own = list.items.flatMap(textOf);
      if (isAppended(layer, path)) {
        inherited = [...inherited, ...own];
        continue;
      }

      const lost = inherited.filter((item) => !own.includes(item));
      inherited = own;
      const where = keyWhereAt(layer, path);

      // An empty list can only be meant to drop all entries, so it is not reported.
      if (lost.length === 0 || own.length === 0 || where === undefined) continue;

      const key = path.at(-1) ?? '';
      findings.push({
        ...byRule('list-replaced'),
        message: `\`${key}\` replaces the inherited list, so ${lost.join(', ')} ${plural(lost.length, 'is', 'are')} lost`,
        hint: `Write \`${key}+\` to add to the list, or repeat the entries that you want to keep.`,
        where,
      });
    }

    return findings;
  });
}

function isAppended(layer: MapTree, path: readonly string[]): boolean {
  const parent = treeAt(layer, path.slice(0, -1));
  return parent?.kind === 'map' && parent.entries.has(`${path.at(-1)}+`);
}

function textOf(item: Tree): readonly string[] {
  return item.kind === 'scalar' && item.value !== null ? [String(item.value)] : [];
}
