import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sleep } from '../../../src/base/system.ts';
import { VERSION } from '../../../src/cli/version.ts';
import { variedFile } from '../../support/checked.ts';
import { operatorShell } from '../../support/operator-shell.ts';

test('a saved plan names its release, and only that release runs it', async () => {
  const file = variedFile('secrets: secrets.yaml, scheduling: true, nodes: { w: null }');
  const { folder, ichor, simulation } = await operatorShell(file);
  await sleep(simulation.clock, 120_000);
  await ichor('plan --out plan.json', 2);
  const plan = JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8'));
  expect(plan.ichor).toBe(VERSION);

  for (const release of [undefined, '0.7.0', '99.0.0']) {
    writeFileSync(join(folder, 'other.json'), JSON.stringify({ ...plan, ichor: release }));

    expect(await ichor('apply --plan other.json', 4)).toContain(`Ichor ${VERSION}`);
  }

  // The plan would be out of date if a refused run had changed a machine.
  await ichor('apply --plan plan.json');
});
