/** A larger volume on the cluster that `ichor init` makes. */
import { expect, test } from 'vitest';
import { findPartition } from '../../../../src/sim/machine/volumes.ts';
import { disk, INIT, machine, site } from '../../../support/onboarding-site.ts';

const ENCRYPTED = {
  encryption: { provider: 'luks2', keys: [{ slot: 0, static: { passphrase: 'a-long-passphrase' } }] },
};
const REBOOT = 'reboot cp-1 --yes --confirm reboot:cp-1';

async function clusterWith(volumes: Record<string, object>) {
  const own = await site(machine(51, { disks: [disk('sda', 256), disk('sdb', 200, { rotational: true })] }));
  const declare = (all: Record<string, object>): void => {
    const placed = Object.entries(all).map(([name, one]) => [name, { disk: 'hdd', ...one }]);
    own.edit((file) => Object.assign(file, { volumes: Object.fromEntries(placed) }));
  };
  await own.ichor(`${INIT} 1`);
  declare(volumes);
  await own.ichor('apply --yes');
  const partition = (name: string) => findPartition(own.simulation.view('m51').machine, `u-${name}`)?.partition;

  return { ...own, declare, partition };
}

test.each([
  ['plain', {}, 50e9],
  ['encrypted', ENCRYPTED, 50e9 - (50e9 % 4096)],
])('a larger size keeps a %s volume, which grows at the next boot', async (_, more, bytes) => {
  const { ichor, declare, partition } = await clusterWith({ data: { size: '20GB', ...more } });
  const before = partition('data');
  declare({ data: { size: '50GB', ...more } });
  expect(await ichor('status')).not.toContain('next boot');

  expect(await ichor('apply --yes')).toContain('a volume on cp-1 grows at the next boot');

  const status = await ichor('status --verbose');
  expect(status).toMatch(/cp-1: u-data grows at the next boot, from 20.0 GB to 50.0 GB/);
  expect(status).toMatch(/█ u-data 20.0 GB .* · free 194.7 GB/);

  await ichor('plan');
  await ichor(REBOOT);
  expect(partition('data')).toEqual({ ...before, size: bytes });
  expect(await ichor('plan --prune')).toContain('every node matches the file');
  expect(await ichor('status')).not.toContain('next boot');
  expect(await ichor('render')).not.toContain('grow: true');
});

test('a size that is taken back before the boot changes nothing', async () => {
  const { ichor, declare, partition } = await clusterWith({ data: { size: '20GB' } });
  const before = partition('data');

  for (const size of ['40GB', '20GB']) {
    declare({ data: { size } });
    await ichor('apply --yes');
  }

  await ichor(REBOOT);

  expect(partition('data')).toEqual(before);
  await ichor('plan');
});

test('a new volume waits until its neighbour has grown', async () => {
  const { ichor, declare, partition } = await clusterWith({ data: { size: '20GB' } });
  declare({ data: { size: '40GB' }, more: { size: '10GB' } });

  expect(await ichor('apply --yes', 4)).toMatch(/until u-data has grown.*Apply the larger size alone/s);
  declare({ data: { size: '40GB' } });
  await ichor('apply --yes');
  declare({ data: { size: '40GB' }, more: { size: '10GB' } });
  expect(await ichor('apply --yes', 4)).toContain('Run `ichor reboot cp-1` first');

  await ichor(REBOOT);
  await ichor('apply --yes');

  expect([partition('data')?.size, partition('more')?.size]).toEqual([40e9, 10e9]);
});

test('the plan says why a volume that it offers to erase cannot grow, and the size that it advises keeps the data', async () => {
  const { ichor, declare } = await clusterWith({ data: { size: '20GB' }, more: { size: '100GB' } });
  declare({ data: { size: '40GB' }, more: { size: '100GB' } });
  expect(await ichor('plan', 2)).toMatch(
    /erase:cp-1\/u-data.*u-data cannot grow .* nothing is free between it and u-more/s,
  );

  declare({ data: { size: '20GB' }, more: { size: '200GB' } });
  const [, size = ''] = /the end of \/dev\/sdb.*a size of at most (\w+)/s.exec(await ichor('plan', 4)) ?? [];
  declare({ data: { size: '20GB' }, more: { size } });

  expect(await ichor('apply --yes')).toContain('grows at the next boot');
});

test('a volume does not grow into the place of a deleted one, unless that was the last', async () => {
  const data = { size: '10GB' };
  const last = { size: '30GB' };
  const { ichor, declare, partition } = await clusterWith({ data, gap: { size: '20GB' }, last });
  declare({ data, last });
  await ichor('apply --yes');
  await ichor('wipe cp-1 gap --yes --confirm erase:cp-1/u-gap');

  declare({ data: { size: '15GB' }, last });
  expect(await ichor('plan', 2)).toMatch(/u-data cannot grow .* deleted partition, since u-last follows/s);

  declare({ data });
  await ichor('apply --yes');
  await ichor('wipe cp-1 last --yes --confirm erase:cp-1/u-last');
  declare({ data: { size: '15GB' } });
  await ichor('apply --yes');
  await ichor(REBOOT);
  expect(partition('data')?.size).toBe(15e9);
});

test('a larger EPHEMERAL in front of a data volume keeps its size, and the plan says why', async () => {
  const own = await site(machine(51, { disks: [disk('sda', 256)] }));
  const declare = (maxSize: string): void =>
    own.edit((file) =>
      Object.assign(file, {
        volumes: { EPHEMERAL: { maxSize }, data: { minSize: '1GiB', grow: true, disk: { match: 'system_disk' } } },
      }),
    );
  await own.ichor(`${INIT} 1`);
  declare('50GiB');
  await own.ichor('apply --yes');

  declare('60GiB');

  expect(await own.ichor('apply --yes')).toMatch(
    /EPHEMERAL keeps its 53.7 GB.* nothing is free between it and u-data/s,
  );
  expect(await own.ichor('plan')).not.toContain('keeps its');
});

test('a data disk that is swapped under the running node gets its volume at the advised reboot', async () => {
  const disks = [
    disk('sda', 256),
    ...['OLD', 'NEW'].map((serial, at) => disk(`sd${'bc'[at]}`, 900, { serial, rotational: true })),
  ];
  const own = await site(machine(51, { disks }));
  const declare = (serial: string): void =>
    own.edit((file) => Object.assign(file, { volumes: { data: { disk: { serial } } } }));
  await own.ichor(`${INIT} 1`);
  declare('OLD');
  await own.ichor('apply --yes');
  own.simulation.fault('m51', { kind: 'disk-missing', disk: 'sdb' });
  declare('NEW');

  expect(await own.ichor('apply --yes')).toMatch(/the disk of u-data .* is gone.*`ichor reboot cp-1` creates it/s);
  await own.ichor(REBOOT);

  expect(findPartition(own.simulation.view('m51').machine, 'u-data')?.disk.serial).toBe('NEW');
  expect(await own.ichor('plan')).not.toContain('is gone');
});

test('a larger maxSize without grow gets a notice, and a larger minSize says what keeps the data', async () => {
  const { ichor, declare } = await clusterWith({ data: { size: '20GB' } });
  declare({ data: { minSize: '20GB', maxSize: '40GB' } });
  expect(await ichor('plan', 2)).toMatch(/u-data keeps its 20.0 GB.*Add `grow: true`/s);

  declare({ data: { minSize: '30GB', maxSize: '40GB' } });
  expect(await ichor('plan', 2)).toMatch(/u-data cannot grow .*set `size` instead of the limits/s);
});
