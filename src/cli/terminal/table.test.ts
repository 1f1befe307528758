import { describe, expect, it } from 'vitest';
import { renderDuration } from '../../base/duration.ts';
import { renderProseTable, renderTable } from './table.ts';

describe('tables and durations', () => {
  it('aligns columns, even if cells contain colour codes', () => {
    const text = renderTable(
      ['NODE', 'STAGE'],
      [
        ['cp-1', 'running'],
        ['\u001b[32mworker-10\u001b[39m', 'booting'],
      ],
    );

    expect(text).toBe('NODE        STAGE\ncp-1        running\n\u001b[32mworker-10\u001b[39m   booting');
  });

  it('wraps a long cell within its column, so that it does not widen the other rows', () => {
    const long = Array.from({ length: 40 }, (_, index) => `setting-${index}`).join(' ');

    const lines = renderProseTable(
      ['STEP', 'IMPACT'],
      [
        [long, 'live'],
        ['short', 'none'],
      ],
    ).split('\n');

    expect(Math.max(...lines.map(({ length }) => length))).toBeLessThan(80);
    expect(lines.join(' ').replace(' live', '').replaceAll(/ +/g, ' ')).toContain(long);
  });

  it.each([
    [0, '0 s'],
    [59_400, '59 s'],
    [60_000, '1 min 00 s'],
    [125_000, '2 min 05 s'],
    [4_200_000, '1 h 10 min'],
  ])('formats %d ms as %s', (ms, text) => {
    expect(renderDuration(ms)).toBe(text);
  });
});
