import { expect, test } from 'vitest';
import { renderPicture, screenAfter, textOf } from './terminal-picture.ts';

test('a picture shows what is left on the terminal after a redraw', async () => {
  const rows = await screenAfter('kept\r\nold board\r\n\u001b[1F\u001b[Jnew board\r\n');

  expect(rows.map(textOf)).toEqual(['kept', 'new board']);
});

test('a picture keeps columns and colours, and escapes markup', async () => {
  const svg = renderPicture('a & b', await screenAfter('\u001b[32m+\u001b[39m cp-1     <disk> a'));

  expect(svg).toContain('>a &amp; b</text>');
  expect(svg).toContain('<text x="18.0" y="54" textLength="8.4" fill="#56d364">+</text>');
  expect(svg).toContain('<text x="110.4" y="54" textLength="67.2">&lt;disk&gt; a</text>');
});
