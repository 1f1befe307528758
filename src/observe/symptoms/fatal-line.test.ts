import { expect, test } from 'vitest';
import { condenseFatal, logEntries } from './fatal-line.ts';

const START = 'E0104 16:02:49.000001       1 run.go:72] "command failed" err=<';

test.each([
  [['one', '\ttwo', '> three'], 3],
  [['one', START, '\tfirst', '\tsecond', ' >'], 2],
  [[START, '\tfirst', ' > pod=<', '\tsecond', ' >', '\tstack'], 2],
  [[START, '\tfirst', 'next'], 2],
])('the lines %j are %i entries', (lines, count) => {
  expect(logEntries(lines)).toHaveLength(count);
});

test('a crash is quoted by its whole entry', () => {
  const [entry = ''] = logEntries([START, "\tfailed to load: Object 'Kind' is missing in '{}", "\t'", ' >']);

  expect(condenseFatal(entry)).toContain("failed to load: Object 'Kind' is missing");
});
