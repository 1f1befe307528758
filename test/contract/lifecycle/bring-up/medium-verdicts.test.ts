/** Every command gives the same verdict on whether a boot medium can install a node. */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { sleep } from '../../../../src/base/system.ts';
import { variedFile } from '../../../support/checked.ts';
import { operatorShell } from '../../../support/operator-shell.ts';

const file = (kubernetes: string, media = ''): string =>
  variedFile(`secrets: secrets.yaml, talos: v1.14.7, kubernetes: ${kubernetes}, boot: { primary: usb${media} }`);

/** Talos 1.12 does not support this Kubernetes, and 1.13 installs it all the same. */
const TOO_NEW_FOR_1_12 = file('v1.37.3');

async function running(text: string) {
  const shell = await operatorShell(text);
  await shell.ichor('apply --yes');
  return shell;
}

test('every command refuses machines that wait in a medium which cannot install them', async () => {
  const lost = await running(TOO_NEW_FOR_1_12);
  const [, backup = ''] = /Saved \S*?(backups\/\S+)/.exec(await lost.ichor('backup --plaintext --to backups')) ?? [];

  const { ichor, folder, simulation } = await operatorShell(TOO_NEW_FOR_1_12, {}, (machine) => ({
    ...machine,
    media: { talos: 'v1.12.11' },
  }));
  for (const name of ['secrets.yaml', 'backups'])
    cpSync(join(lost.folder, name), join(folder, name), { recursive: true });
  await sleep(simulation.clock, 120_000);

  for (const command of [
    'plan',
    'apply --yes',
    `restore ${backup} --dry-run`,
    `restore ${backup} --yes`,
    'rebuild --wipe-disk --dry-run',
    'rebuild --wipe-disk --yes',
    'rebuild --node w --wipe-disk --dry-run',
    'rebuild --node w --wipe-disk --yes',
  ]) {
    const said = await ichor(command, 4);

    expect(said, command).toContain('waits in Talos v1.12.11, which refuses its config for v1.14.7');
    expect(said, command).toContain('Boot it from Talos 1.13 or later');
    expect(said, command).not.toMatch(/Nothing to do\.|run the installer from|A new cluster/);
  }

  expect(simulation.inspect().map(({ stage }) => stage)).toEqual(['maintenance', 'maintenance']);
});

test.each([
  ['v1.37.3', '1.13'],
  ['v1.35.4', '1.12'],
])('with Kubernetes %s, every plan that wipes a system disk asks for Talos %s', async (kubernetes, oldest) => {
  const { ichor } = await running(file(kubernetes));

  for (const [command, nodes] of [
    ['rebuild --node w --wipe-disk', 'w'],
    ['rebuild --wipe-disk', 'cp, w'],
    ['destroy --wipe-disk', 'cp, w'],
    ['reset w system-disk', 'w'],
  ])
    expect(await ichor(`${command} --dry-run`, 2), command).toContain(
      `the boot media of ${nodes} must have Talos ${oldest} or later`,
    );

  expect(await ichor('rebuild --node w --dry-run', 2)).not.toContain('boot media');
});

test('a declared medium that is too old is named by its key, with one target', async () => {
  const { ichor, folder } = await running(TOO_NEW_FOR_1_12);
  writeFileSync(join(folder, 'cluster.yaml'), file('v1.37.3', ', media: { talos: v1.12.1 }'));

  for (const [command, exit] of [
    ['rebuild --node w --wipe-disk --dry-run', 4],
    ['reset w system-disk --dry-run', 2],
  ] as const) {
    const said = await ichor(command, exit);

    expect(said, command).toContain('w cannot be installed from its USB drive with Talos v1.12.1');
    expect(said, command).toContain('`boot.media.talos`');
    expect(said, command).not.toMatch(/waits in|Recreate the boot media/);
  }
});

test('the apply that follows a reset does not warn of the installed Talos', async () => {
  const { ichor } = await running(TOO_NEW_FOR_1_12);
  await ichor('reset w --yes --confirm erase:w');

  expect(await ichor('plan', 2)).not.toContain('already-installed');
});
