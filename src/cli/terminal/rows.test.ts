import { expect, test } from 'vitest';
import { renderRows } from './rows.ts';

test.each([undefined, 80, 100, 120])('notes stand in one column at the width %s, however long a key is', (columns) => {
  const rows = [10, 45, 55, 70, 300].map((length) => ({
    label: '  ~ cp-1',
    text: `${'k'.repeat(length)}: 1 -> 2`,
    note: length === 10 ? 'needs a restart' : 'no restart',
  }));

  const starts = renderRows(rows, columns).flatMap((line) => /n[a-z ]+ restart$/.exec(line)?.index ?? []);

  expect(starts).toEqual(rows.map(() => starts[0]));
});
