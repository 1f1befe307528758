/** Reads one chart's versions from a Helm repository's index. Parsing a whole index takes 40 times its size in memory, so the rest is dropped as it arrives. */
import { IchorError } from '../../base/errors.ts';

/** The limit for one line, and for an index in JSON, whose parser is frugal. */
const MAX_JSON_BYTES = 32 * 2 ** 20;
/** Enough for 30,000 releases of the chart. */
const MAX_KEPT_BYTES = 2 * 2 ** 20;

/** Returns the index with only `version` and `kubeVersion` of each release of `chart`. An index in JSON is returned whole. */
export async function trimmedIndex(body: AsyncIterable<Uint8Array>, chart: string): Promise<string> {
  const trim = createLineFilter([['entries'], [chart], ['version', 'kubeVersion']]);
  // Copied, since a substring would keep its whole chunk in memory.
  const kept: Buffer[] = [];
  let size = 0;
  let isJson: boolean | undefined;

  for await (const text of wholeLines(body)) {
    if (text.trim() === '') continue;
    isJson ??= text.trimStart().startsWith('{');
    const part = Buffer.from(isJson ? text : text.split('\n').map(trim).join(''));
    size += part.length;
    requireWithin(size, isJson ? MAX_JSON_BYTES : MAX_KEPT_BYTES);
    if (part.length > 0) kept.push(part);
  }

  return Buffer.concat(kept).toString('utf8');
}

/** Yields the text in pieces that end at a line's end. */
async function* wholeLines(body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let pending = '';

  for await (const chunk of body) {
    const text = decoder.decode(chunk, { stream: true });
    const end = text.lastIndexOf('\n') + 1;

    if (end > 0) {
      yield pending + text.slice(0, end);
      pending = '';
    }

    pending += text.slice(end);
    requireWithin(pending.length, MAX_JSON_BYTES);
  }

  yield pending;
}

/** `wanted` lists the keys to keep at each depth of block YAML. The filter returns what remains of a line. */
function createLineFilter(wanted: readonly (readonly string[])[]): (line: string) => string {
  let parentColumns: readonly number[] = [];
  let droppedColumn = Infinity;

  return (line) => {
    const indent = line.search(/\S/);
    if (indent < 0 || line[indent] === '#') return '';

    // A list may be indented no deeper than its key.
    if (indent > droppedColumn || (indent === droppedColumn && line[indent] === '-')) return '';

    droppedColumn = Infinity;
    const [, lead = '', key] = /^( *(?:- +)?)["']?([\w./+-]+)["']?:(?:\s|$)/.exec(line) ?? [];
    if (key === undefined) return `${line}\n`;

    parentColumns = parentColumns.filter((column) => column < lead.length);
    if (wanted[parentColumns.length]?.includes(key) === true) {
      parentColumns = [...parentColumns, lead.length];
      return `${line}\n`;
    }

    droppedColumn = lead.length;
    return lead.includes('-') ? `${lead}\n` : '';
  };
}

function requireWithin(size: number, limit: number): void {
  if (size > limit) throw new IchorError('failed', `its list of versions exceeds ${limit / 2 ** 20} MiB`);
}
