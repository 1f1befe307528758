import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { readFeed } from './feeds.ts';

function versionsIn(chunks: Iterable<Uint8Array>) {
  const feed = { kind: 'helm', url: 'https://charts.example', chart: 'wanted' } as const;
  return readFeed(feed, async () => new Response(Readable.from(chunks)));
}

function* inPieces(text: string, size: number): Generator<Uint8Array> {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

const release = fc.record(
  {
    annotations: fc.constant({ changes: '- version: 9.9.9\n\nwanted:\n  - größer\n' }),
    dependencies: fc.constant([{ name: 'redis', version: '8.8.8' }]),
    description: fc.string({ maxLength: 200 }),
    kubeVersion: fc.constantFrom('>=1.25.0-0', '^1.30'),
    version: fc.constantFrom('1.10', '2.0.1'),
    urls: fc.constant(['https://charts.example/a.tgz']),
  },
  { requiredKeys: ['version'] },
);

test.each<[string, (index: object) => string]>([
  ["Helm's layout", (index) => stringify(index, { indentSeq: false })],
  ['wide indentation and CRLF', (index) => `---\n${stringify(index, { indent: 4 })}`.replaceAll('\n', '\r\n')],
  ['quoted keys', (index) => stringify(index, { defaultKeyType: 'QUOTE_DOUBLE' })],
  ['JSON', (index) => JSON.stringify(index)],
  ['indented JSON', (index) => JSON.stringify(index, undefined, 2)],
])('an index with %s gives the versions of one chart, wherever its chunks end', async (_, write) => {
  const releases = fc.array(release, { maxLength: 3 });
  const charts = fc.record({ before: releases, wanted: releases, 'wanted-too': releases });
  await fc.assert(
    fc.property(charts, fc.integer({ min: 5, max: 500 }), async (entries, size) => {
      const text = write(JSON.parse(JSON.stringify({ apiVersion: 'v1', entries, generated: 'today' })));

      const found = await versionsIn(inPieces(text, size));

      expect(found).toEqual(entries.wanted.map(({ version, kubeVersion }) => ({ version, kubeVersion })));
    }),
    { seed: 1, numRuns: 30 },
  );
});

function largeIndex(head: string, line: string): readonly Uint8Array[] {
  const mebibyte = Buffer.from(line.repeat(2 ** 20 / line.length));
  const body = Array.from({ length: 40 }, () => mebibyte);
  return [Buffer.from(head), ...body, Buffer.from('  wanted:\n  - version: 1.2.3\n')];
}

test('the size of other charts does not count', async () => {
  const index = largeIndex('entries:\n  other:\n', `  - description: ${'x'.repeat(100)}\n`);

  expect(await versionsIn(index)).toEqual([{ version: '1.2.3' }]);
});

test.each([
  ['entries:\n  wanted:\n', '  - version: 1.0.0\n', '2 MiB'],
  ['entries: ', 'x', '32 MiB'],
])('what would have to stay in memory after %j is limited', async (head, line, limit) => {
  await expect(versionsIn(largeIndex(head, line))).rejects.toThrow(`exceeds ${limit}`);
});
