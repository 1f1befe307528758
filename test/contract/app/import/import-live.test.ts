/** `ichor import live` copies the settings that somebody has added on a node, and no others. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { variedFile } from '../../../support/checked.ts';
import { operatorShell } from '../../../support/operator-shell.ts';

test('the disk from which the node was installed is not copied', async () => {
  const file = (variation = ''): string => variedFile('secrets: secrets.yaml, w: null', variation);
  const sysctl = '{ machine: { sysctls: { vm.swappiness: "10" } } }';
  const { ichor, folder } = await operatorShell(file(`cp: { install: { disk: /dev/sda }, patches: [${sysctl}] }`));
  await ichor('apply --yes');
  writeFileSync(join(folder, 'cluster.yaml'), file());

  await ichor('import live cp');

  const written = readFileSync(join(folder, 'cluster.yaml'), 'utf8');
  expect([written.includes('vm.swappiness'), written.includes('/dev/sda')]).toEqual([true, false]);
});
