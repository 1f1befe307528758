import { expect, test } from 'vitest';
import { fitHelp } from './help.ts';

test('help is wrapped to 80 columns, and each section keeps its indentation', () => {
  const help = [
    'USAGE',
    `  ichor plan [-f cluster.yaml] ${Array(6).fill('[--long NAME]...').join(' ')}`,
    '',
    'Looks at every machine and plans; nothing is changed. This line is far longer than a terminal, and it is broken',
    'by hand.',
    'Exit code 0: nothing to do.',
    '',
    'FLAGS',
    '  -f [--file]        The cluster file (default: cluster.yaml here)',
    `     [--confirm]...  ${'Confirm a loss by the name that the refusal gives. '.repeat(2)}      [separator = ,]`,
    '  -h  --help         Print help information and exit',
  ].join('\n');

  expect(fitHelp(help)).toBe(`USAGE
  ichor plan [-f cluster.yaml] [--long NAME]... [--long NAME]...
      [--long NAME]... [--long NAME]... [--long NAME]... [--long NAME]...

Looks at every machine and plans; nothing is changed. This line is far longer
than a terminal, and it is broken by hand.
Exit code 0: nothing to do.

FLAGS
  -f [--file]        The cluster file (default: cluster.yaml here)
     [--confirm]...  Confirm a loss by the name that the refusal gives. Confirm
                     a loss by the name that the refusal gives. [separator = ,]
  -h  --help         Print help information and exit`);
});
