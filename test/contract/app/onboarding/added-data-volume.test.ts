/** `ichor add` gives a new node the data volume that `ichor init` gave to the others. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Prompts } from '../../../../src/cli/onboarding/prompts.ts';
import { disk, machine, site } from '../../../support/onboarding-site.ts';

const INIT = 'init --discover --subnet 10.0.4.0/24';
const SPARE = disk('nvme0n1', 932, { transport: 'nvme' });
const MISSING = 'w-1 has no volume `local-path-provisioner`';

/** Chooses the option with this text where there is one, and presses Enter elsewhere. */
function choosing(text = ''): Prompts {
  return {
    text: async (_, proposal) => proposal,
    async select(question, options) {
      const chosen = options.find(([label]) => label.includes(text)) ?? options[0];
      if (chosen === undefined) throw new Error(`${question} offers nothing`);
      return chosen[1];
    },
  };
}

test.for([
  [256, { class: 'data-volume' }, 'shares the install disk, /dev/sda'],
  [110, { class: 'data-volume', volumes: { EPHEMERAL: { maxSize: '48GiB' } } }, 'shares the install disk, /dev/sda'],
  [64, {}, MISSING],
] as const)('a worker with %d GiB gets the volume that fits', async ([gib, expected, note]) => {
  const { ichor, file, boot } = await site(machine(51, { disks: [disk('sda', 256)] }));
  await ichor(INIT, 0, choosing());
  await boot(machine(52, { disks: [disk('sda', gib)] }));

  expect(await ichor('add w-1 --yes')).toContain(note);

  const { class: name, volumes } = file().nodes['w-1'] ?? {};
  expect({ class: name, volumes }).toEqual(expected);
  await ichor('check --live');
});

test.for([
  ['a choice', '', 'Yes, overwrite', 'The data volume overwrites /dev/nvme0n1.'],
  ['Enter', '', '', MISSING],
  ['--yes', ' --yes --disk /dev/sda', 'Yes, overwrite', MISSING],
] as const)('only a choice takes the second disk of a new worker: %s', async ([, flags, answer, note]) => {
  const { ichor, file, boot } = await site(machine(51, { disks: [disk('sda', 119), SPARE] }));
  await ichor(INIT, 0, choosing('second disk'));
  await boot(machine(52, { disks: [disk('sda', 119), SPARE] }));

  expect(await ichor(`add w-1${flags}`, 0, choosing(answer))).toContain(note);

  expect(file().nodes['w-1']?.['class']).toBe(note === MISSING ? undefined : 'data-disk');
  await ichor('check --live');
});

test.for([
  [256, 'shares the install disk, /dev/sda'],
  [64, 'do not fit on /dev/sda'],
] as const)(
  'with --class, a machine with %d GiB becomes a worker, and the user learns whether it fits',
  async ([gib, note]) => {
    const { ichor, file, boot } = await site(machine(51, { disks: [disk('sda', 256)] }));
    await ichor(INIT, 0, choosing());
    await boot(machine(52, { disks: [disk('sda', gib)] }));

    expect(await ichor('add W_1 --yes', 1)).toContain('"W_1" is not a valid node name');
    expect(await ichor('add w-1 --yes --class data-volume')).toContain(note);

    expect(file().nodes['w-1']).toMatchObject({ class: 'data-volume', role: 'worker' });
  },
);

test('a class that was edited to select another disk is not used', async () => {
  const { ichor, file, boot, folder, read } = await site(machine(51, { disks: [disk('sda', 256)] }));
  await ichor(INIT, 0, choosing());
  writeFileSync(join(folder, 'cluster.yaml'), read('cluster.yaml').replace('disk: system', 'disk: nvme'));
  await boot(machine(52, { disks: [disk('sda', 256), SPARE] }));

  expect(await ichor('add w-1 --yes --disk /dev/sda')).toContain(MISSING);
  expect(file().nodes['w-1']?.['class']).toBeUndefined();
});

test('a machine that is not contacted gets no volume, and the user is told', async () => {
  const { ichor } = await site(machine(51, { disks: [disk('sda', 256)] }));
  await ichor(INIT, 0, choosing());

  expect(await ichor('add w-1 --mac 00:23:24:00:00:52 --address 10.0.4.52 --disk nvme')).toContain(MISSING);
});
