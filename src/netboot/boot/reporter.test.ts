import { expect, it } from 'vitest';
import { createBootDirectory } from './directory.ts';
import type { NetbootEvent } from './event.ts';
import { Reporter } from './reporter.ts';

it('text from a client cannot inject a log line or fake a suggested command', () => {
  const events: NetbootEvent[] = [];
  const directory = createBootDirectory([], 'cluster.yaml');
  const reporter = new Reporter({ directory: () => directory, now: () => 0, emit: (event) => events.push(event) });
  const address = '10.0.4.61';
  const file = 'a\n`b`';

  reporter.tftp({ kind: 'refused', address, file, why: file });
  reporter.tftp({ kind: 'broken', address, file, why: file, isProbe: false });
  reporter.http({ kind: 'missing', address, file });

  const shown = 'a\uFFFD?b?';
  expect(events).toMatchObject([{ file: shown, why: shown }, { file: shown, why: shown }, { file: shown }]);
});
