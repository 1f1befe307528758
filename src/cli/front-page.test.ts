import { stripVTControlCharacters } from 'node:util';
import { describe, expect, it } from 'vitest';
import { BRIEFS } from './commands.ts';
import { readFrontPage } from './front-page.ts';
import { VERSION } from './version.ts';

describe('the front page', () => {
  it.each([[[]], [['--help']], [['-h']]])('groups the common commands on one screen for %j', (words) => {
    const lines = (readFrontPage(words, () => false) ?? '').trimEnd().split('\n');

    expect(lines).toContain(`Change    plan        ${BRIEFS.plan}`);
    expect(lines.length).toBeLessThanOrEqual(24);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  });

  it('lists every command once for `ichor help all`', () => {
    const page = readFrontPage(['all', '--help'], () => false) ?? '';
    const listed = [...page.matchAll(/^ {2}([a-z-]+) {2}/gm)].map(([, name]) => name ?? '');

    expect(listed.toSorted(), 'HELP_GROUPS in commands.ts').toEqual(Object.keys(BRIEFS).toSorted());
  });

  it.each(['--version', '-v'])('prints only the version for %s', (word) => {
    expect(readFrontPage([word], () => true)).toBe(`${VERSION}\n`);
  });

  it.each([[['check']], [['check', '--help']], [['--help', 'check']], [['--helpp']]])(
    'is not shown for %j',
    (words) => {
      expect(readFrontPage(words, () => false)).toBeUndefined();
    },
  );

  it('has the same text with and without colours', () => {
    const plain = readFrontPage([], () => false);
    const coloured = readFrontPage([], () => true);

    expect(coloured).not.toBe(plain);
    expect(stripVTControlCharacters(coloured ?? '')).toBe(plain);
  });
});
