import { spawnSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { missingIn, programsOf, readGuide, renderScript, updateGuide } from './check-docs.ts';

const GUIDE = `# A guide

\`\`\`yaml file=greeting.txt
hello: world
\`\`\`

Not run:

\`\`\`sh
rm -rf everything
\`\`\`

<!-- run
export WHO=you
-->

\`\`\`sh run exit=3 needs=cat,sh
echo "hello $WHO"
(exit 3)
\`\`\`

\`\`\`text expect
hello you
good bye
\`\`\`
`;

describe('a guide', () => {
  test('gives its files, its marked commands and the hidden ones, in order', () => {
    const blocks = readGuide(GUIDE);

    expect(blocks).toEqual([
      { kind: 'file', line: 3, name: 'greeting.txt', text: 'hello: world\n' },
      { kind: 'shell', line: 13, text: 'export WHO=you\n', exit: 0, needs: [], expected: [] },
      {
        kind: 'shell',
        line: 17,
        text: 'echo "hello $WHO"\n(exit 3)\n',
        exit: 3,
        needs: ['cat', 'sh'],
        expected: ['hello you', 'good bye'],
      },
    ]);
    expect(programsOf(blocks)).toEqual(['cat', 'sh']);
  });

  test('runs as one script, in which what one block exports holds for the next, and says what it promised in vain', () => {
    const blocks = readGuide(GUIDE).slice(1);

    const result = spawnSync('bash', ['-c', renderScript(blocks)], { encoding: 'utf8' });

    expect(result.status).toBe(0);
    expect(missingIn(blocks, result.stdout)).toEqual(['line 17: "good bye"']);
  });

  test('fails at a block that ends otherwise than it says', () => {
    const result = spawnSync(
      'bash',
      ['-c', renderScript(readGuide('```sh run\nfalse\n```\n\n```sh run\necho later\n```\n'))],
      { encoding: 'utf8' },
    );

    expect(result.status).toBe(1);
    expect(result.stdout).toBe('@@ 1\nline 1: ended with 1, not 0\n');
  });

  test.each([
    ['false', 1],
    ['(exit 2)', 0],
  ])('with `%s` before the last command of a block exits %i', (command, status) => {
    const script = renderScript(readGuide(`\`\`\`sh run\n${command}\ntrue\n\`\`\`\n`));

    expect(spawnSync('bash', ['-c', script]).status).toBe(status);
  });
});

describe('the output that a guide shows', () => {
  const page = (options: string, shown: string): string =>
    `\`\`\`sh run\nichor plan\n\`\`\`\n\n\`\`\`text output${options}\n${shown}\`\`\`\n\nThe end.\n`;
  const OUTPUT =
    '@@ 1\nReading 2 nodes\nPlan for home\n\n  cp-1 reboot\n  w-1 reboot\n\nDone in 4m 10s at 13:15:45.\n@@ 9\nother\n';

  test.each([
    ['', 'Reading 2 nodes\nPlan for home\n\n  cp-1 reboot\n  w-1 reboot\n\nDone in 4m 10s at 13:15:45.\n'],
    [' from="Plan for" until=^Done', 'Plan for home\n\n  cp-1 reboot\n  w-1 reboot\n'],
    [' match=reboot head=1', '  cp-1 reboot\n…\n'],
    [' tail=2', 'Done in 4m 10s at 13:15:45.\n'],
  ])('is rewritten from the real output with the options "%s", and then passes', (options, shown) => {
    const updated = updateGuide(page(options, 'old\nlines\n'), OUTPUT);

    expect(updated).toBe(page(options, shown));
    expect(missingIn(readGuide(updated), OUTPUT)).toEqual([]);
  });

  test('stays as it is when only times differ', () => {
    const written = page(' tail=1', 'Done in 58s at 09:00:01.\n');

    expect(updateGuide(written, OUTPUT)).toBe(written);
    expect(missingIn(readGuide(written), OUTPUT)).toEqual([]);
  });

  test.each([
    ['Reading 3 nodes\n', 'line 5: "Reading 3 nodes"'],
    ['other\n', 'line 5: "other"'],
    ['', 'line 5: "(empty: run `npm run docs:update`)"'],
  ])('fails the test when it is %j, which its command did not print', (shown, missing) => {
    expect(missingIn(readGuide(page('', shown)), OUTPUT)).toEqual([missing]);
  });

  test('is not rewritten when its options select nothing', () => {
    expect(() => updateGuide(page(' from=Warning', 'old\n'), OUTPUT)).toThrow('line 5: its options select nothing');
  });
});
