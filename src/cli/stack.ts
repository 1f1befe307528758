/**
 * The build shortens the names in `frequent.cjs`, so that `check` and `render` start sooner. The source map beside it, which only a defect reads,
 * tells the file and line of each place in a stack.
 */
import { readFileSync } from 'node:fs';
import type { SourceMap } from 'node:module';
import { fileURLToPath } from 'node:url';

const PLACE = /ichor\/dist\/cli\/(frequent\.cjs):(\d+):(\d+)/g;

/** Unchanged where there is no source map. */
export function withSourcePlaces(stack: string, folder = new URL('.', import.meta.url)): string {
  const [first] = stack.matchAll(PLACE);
  const map = first?.[1] === undefined ? undefined : readMap(new URL(`${first[1]}.map`, folder));
  if (map === undefined) return stack;
  return stack.replaceAll(PLACE, (place: string, _file: string, line: string, column: string) => {
    const origin = map.findEntry(Number(line) - 1, Number(column) - 1);
    if (!('originalSource' in origin)) return place;
    return `${origin.originalSource.replace(/^(\.\.\/)+/, '')}:${origin.originalLine + 1}:${origin.originalColumn + 1}`;
  });
}

function readMap(url: URL): SourceMap | undefined {
  try {
    return new (process.getBuiltinModule('node:module').SourceMap)(
      JSON.parse(readFileSync(fileURLToPath(url), 'utf8')),
    );
  } catch {
    return undefined;
  }
}
