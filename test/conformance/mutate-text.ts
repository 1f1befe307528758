/**
 * The same configs written in unusual YAML: tags, anchors and merges, every style of scalar and collection, odd numbers and booleans,
 * comments, line ends, tabs, markers between documents, duplicates. The typed damage of `mutate.ts` cannot express these.
 */
import { readFileSync } from 'node:fs';
import { isMap, isScalar, isSeq, Pair, parseAllDocuments, stringify, visit } from 'yaml';
import type { Document, Scalar, ToStringOptions, YAMLMap } from 'yaml';
import type { Draw } from './mutate.ts';

/** YAML that is possible as a value; `$` is the old value. */
const VALUES = listOf('yaml-values');
/** YAML that is possible as a key. */
const KEYS = listOf('yaml-keys');
/** Whole lines that are possible anywhere. */
const LINES = listOf('yaml-lines');

/** `base` with one to three oddities. */
export function rewritten(base: string, others: readonly string[], draw: Draw): string {
  const documents = parseAllDocuments(base, { uniqueKeys: false }).filter(
    (one): one is Document.Parsed => 'contents' in one,
  );
  let text = orderOf(documents, draw)
    .map((document) => written(document, draw))
    .join(draw.below(20) === 0 ? draw.from(['--- # c\n', '---\n---\n', '---\n\n', '...\n---\n', '--- \n']) : '---\n');
  for (let left = draw.below(3); left > 0; left -= 1) text = relined(text, others, draw);

  return draw.below(6) === 0 ? ended(text, draw) : text;
}

function orderOf(documents: readonly Document.Parsed[], draw: Draw): readonly Document.Parsed[] {
  if (documents.length < 2 || draw.below(4) > 0) return documents;
  const at = draw.below(documents.length);
  return [...documents.slice(at), ...documents.slice(0, at)];
}

interface Odd {
  readonly mark: string;
  readonly text: string;
}

function written(document: Document.Parsed, draw: Draw): string {
  const odds: Odd[] = [];
  for (let left = draw.below(3); left > 0; left -= 1) mark(document, odds, draw);
  if (draw.below(5) === 0) fold(document, draw);
  let text = stringify(document.contents, styleOf(draw));
  for (const odd of odds) text = text.replace(odd.mark, () => odd.text);
  return text;
}

function styleOf(draw: Draw): ToStringOptions {
  return {
    lineWidth: draw.from([0, 0, 20, 80]),
    indent: draw.from([2, 2, 4, 1, 8]),
    indentSeq: draw.below(3) > 0,
    ...(draw.below(4) === 0
      ? { defaultStringType: draw.from(['QUOTE_DOUBLE', 'QUOTE_SINGLE', 'BLOCK_LITERAL'] as const) }
      : {}),
    ...(draw.below(8) === 0 ? { collectionStyle: 'flow' as const } : {}),
    ...(draw.below(16) === 0 ? { defaultKeyType: 'QUOTE_DOUBLE' as const } : {}),
  };
}

/** A word replaces a value or a key, and later the odd text replaces the word. */
function mark(document: Document.Parsed, odds: Odd[], draw: Draw): void {
  const pairs: { readonly map: YAMLMap; readonly pair: Pair }[] = [];
  const items: { readonly set: (word: string) => void; readonly was: string }[] = [];
  visit(document, {
    Map(_, map) {
      for (const pair of map.items) pairs.push({ map, pair });
    },
    Seq(_, seq) {
      for (const [index, item] of seq.items.entries())
        items.push({ set: (word) => seq.set(index, word), was: isScalar(item) ? String(item.value) : 'x' });
    },
  });
  const word = `Mark${odds.length}Mark`;
  const add = (pattern: string, was: string): void => {
    odds.push({ mark: word, text: pattern.replaceAll('$', () => was) });
  };
  if (items.length > 0 && draw.below(4) === 0) {
    const item = draw.from(items);
    item.set(word);
    return add(draw.from(VALUES), item.was);
  }

  if (pairs.length === 0) return;

  const { map, pair } = draw.from(pairs);
  const key = isScalar(pair.key) ? String(pair.key.value) : String(pair.key);
  const was = isScalar(pair.value) ? String(pair.value.value) : 'x';
  const kind = draw.below(8);
  if (kind === 0) {
    pair.key = word;
    return add(draw.from(KEYS), key);
  }

  if (kind === 1) {
    // The same key once more.
    map.items.push(new Pair(pair.key, pair.value));
    return;
  }

  pair.value = document.createNode(word);
  add(draw.from(VALUES), was);
}

/** Some collections in flow style, some scalars in another one. */
function fold(document: Document.Parsed, draw: Draw): void {
  const types: readonly Scalar.Type[] = ['QUOTE_DOUBLE', 'QUOTE_SINGLE', 'PLAIN', 'BLOCK_LITERAL', 'BLOCK_FOLDED'];
  visit(document, (_, node) => {
    if ((isMap(node) || isSeq(node)) && draw.below(6) === 0) node.flow = true;
    if (isScalar(node) && draw.below(6) === 0) node.type = draw.from(types);
  });
}

function relined(text: string, others: readonly string[], draw: Draw): string {
  const lines = text.split('\n');
  const at = draw.below(lines.length);
  const line = lines[at] ?? '';
  const indent = /^ */.exec(line)?.[0] ?? '';

  switch (draw.below(14)) {
    case 0:
      lines.splice(at, 0, draw.from(LINES));
      break;
    case 1:
      lines.splice(at, 0, indent + draw.from(LINES));
      break;
    case 2:
      lines.splice(at, 1, line, line);
      break;
    case 3:
      lines[at] = draw.from([` ${line}`, `\t${line}`, line.slice(1), `  ${line}`, `${indent}\t${line.trimStart()}`]);
      break;
    case 4:
      lines[at] = draw.from([`${line} # c`, `${line}#c`, `${line} `, `${line}\t`, `${line}\r`, `${line}\t# c`]);
      break;
    case 5:
      lines[at] = line.replace(
        ': ',
        draw.from([':', ':  ', ' : ', ':\t', ': \n', '\n: ', ': &a ', ': !!str ', ': "', ':: ']),
      );
      break;
    case 6:
      lines[at] = line.replace(
        '- ',
        draw.from(['-', '-  ', '-\t', '- - ', '-\n', '- ? ', '- &a ', '- !!map ', '- "', '- {}\n- ']),
      );
      break;
    case 7:
      lines.splice(at, 1);
      break;
    case 8:
      return `${text}---\n${text}`;
    case 9:
      return `${text}---\n${draw.from(others)}`;
    case 10:
      return merged(lines, at, draw);
    default:
      return text;
  }

  return lines.join('\n');
}

/** A map gets an anchor and is merged or repeated somewhere below. */
function merged(lines: readonly string[], at: number, draw: Draw): string {
  const opener = lines.findIndex((line, index) => index >= at && /^[^#"']*[a-zA-Z]:$/.test(line));
  if (opener < 0) return lines.join('\n');

  const after = lines.findIndex((line, index) => index > opener + draw.below(12) && /^ *[a-zA-Z]+: /.test(line));
  if (after < 0) return lines.join('\n');

  const indent = /^ */.exec(lines[after] ?? '')?.[0] ?? '';
  const reference = draw.from([
    '<<: *m',
    '<<: [*m]',
    '<<: [*m, *m]',
    'x: *m',
    '? *m',
    '<<: {x: *m}',
    '"<<": *m',
    '!!merge <<: *m',
  ]);

  return [
    ...lines.slice(0, opener),
    `${lines[opener] ?? ''} &m`,
    ...lines.slice(opener + 1, after),
    indent + reference,
    ...lines.slice(after),
  ].join('\n');
}

function ended(text: string, draw: Draw): string {
  switch (draw.below(9)) {
    case 0:
      return text.replaceAll('\n', '\r\n');
    case 1:
      return text.replaceAll('\n', '\r');
    case 2:
      return `\ufeff${text}`;
    case 3:
      return text.replace(/\n+$/, '');
    case 4:
      return `${text}\n\n# end`;
    case 5:
      return `${text}...\n`;
    case 6:
      return `---\n${text}---\n`;
    case 7:
      return `# start\n\n---\n\n${text}`;
    default:
      return `${text} `;
  }
}

function listOf(name: string): readonly string[] {
  const lines = readFileSync(`test/fixtures/talos/odd/${name}.jsonl`, 'utf8').trimEnd().split('\n');
  return lines.map((line): string => JSON.parse(line));
}
