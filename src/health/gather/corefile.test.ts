import { expect, test } from 'vitest';
import { changedLines, hidesServices } from './corefile.ts';

const corefile = (more = ''): string =>
  `.:53 {\n    errors\n${more}\n    kubernetes cluster.local in-addr.arpa {\n        fallthrough in-addr.arpa\n    }\n    forward . /etc/resolv.conf\n}\n`;

test.each([
  ['hosts {\n 10.5.0.11 nas.home.arpa\n}', ['+ hosts {', '+ 10.5.0.11 nas.home.arpa', '+ }']],
  ['  # a note', []],
  ['secret example.org. NoTCJU+DMq', ['+ secret (secret)']],
  ['aws_access_key AKIA hunter2', ['+ aws_access_key (secret)']],
])('the edit %j is shown as %j', (edit, lines) => {
  expect(changedLines(corefile(), corefile(edit))).toEqual(lines);
});

test.each([
  [corefile('hosts {\n 10.5.0.11 nas\n}'), true],
  [corefile('hosts /etc/more'), true],
  [corefile('hosts {\n 10.5.0.11 nas\n fallthrough\n}'), false],
  [corefile('hosts /etc/more home.arpa'), false],
  [`home.arpa {\n hosts {\n 10.5.0.11 nas\n }\n}\n${corefile()}`, false],
  [corefile(), false],
])('%j hides the Services: %s', (text, hides) => {
  expect(hidesServices(text)).toBe(hides);
});
