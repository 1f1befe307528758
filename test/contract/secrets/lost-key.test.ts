/** A new laptop has the repository and a talosconfig, but not the age key. */
import { copyFileSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { INIT, machine, site } from '../../support/onboarding-site.ts';

test('the error names a command that gives a bundle which opens, and fits the cluster', async () => {
  const { ichor, folder } = await site(machine(51));
  for (const words of [`${INIT} 1`, 'apply --yes', 'talosconfig']) await ichor(words);
  for (const name of ['.config', 'Library']) rmSync(join(folder, 'home', name), { recursive: true, force: true });

  const said = (await ichor('status', 1)).replaceAll(/\s+/g, ' ');
  const [, command] = /admin talosconfig, run `ichor ([^`]+)`/.exec(said) ?? [];
  expect(command).toBeDefined();

  mkdirSync(join(folder, 'empty'));
  await ichor(`${command} --to empty/cluster.yaml`);
  copyFileSync(join(folder, 'empty/secrets.sops.yaml'), join(folder, 'secrets.sops.yaml'));

  await ichor('plan');
}, 300_000);
