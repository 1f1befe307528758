import { expect, test } from 'vitest';
import { createColours } from './colours.ts';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';
import { renderFirstBoot } from './first-boot.ts';

const COLOURS = createColours(false);

test('a plan explains how to boot the machines it waits for, and groups machines that boot the same way', async () => {
  const { nodes } = await loadSound(
    spoiled(
      ['cp-1: {', 'cp-1: { boot: { primary: usb, backup: pxe },'],
      ['cp-2: {', 'cp-2: { boot: { primary: usb, backup: pxe },'],
      ['cp-3: {', 'cp-3: { boot: { primary: disk },'],
    ),
  );

  const text = renderFirstBoot(nodes, new Set(['cp-1', 'cp-2', 'w-1']), COLOURS) ?? '';

  expect(text.split('\n').slice(0, 3)).toEqual([
    'How to boot the other machines into maintenance mode:',
    'cp-1 cp-2',
    '  first boot from a USB stick (ichor image usb NODE), else from the network (PXE) (ichor export netboot)',
  ]);
  expect(text).not.toContain('cp-3');
  expect(renderFirstBoot(nodes, new Set(['w-1']), COLOURS)).toBeUndefined();
});
