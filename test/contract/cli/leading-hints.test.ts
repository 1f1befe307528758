/** A finding names the place that set a value, a hint leads somewhere, and a line that concerns nobody is left out. */
import { expect, test } from 'vitest';
import { sleep } from '../../../src/base/system.ts';
import { operatorShell } from '../../support/operator-shell.ts';

const file = (rest = '', worker = '', talos = 'v1.13.9'): string => `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: flannel }
scheduling: true
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", ${worker} install: { disk: { serial: S2 } } }
${rest}`;

/** The line on which `rest` begins. */
const REST = 12;

async function booted(text: string) {
  const shell = await operatorShell(text);
  await sleep(shell.simulation.clock, 120_000);
  return shell;
}

async function running(text: string) {
  const shell = await booted(text);
  await shell.ichor('apply --yes');
  return shell;
}

test('a missing install disk is blamed on the patch that chose it', async () => {
  const { ichor, edit } = await booted(file('patches: []', '', 'v1.14.7'));
  await edit('patches: []', 'patches: [{ machine: { install: { disk: /dev/vdz } } }]');

  const said = await ichor('plan', 4);

  expect(said).toMatch(new RegExp(`cluster.yaml:${REST}:\\d+: error: cp-1 has no disk to install to`));
  expect(said).toContain('A patch chooses this disk.');
  expect(said).not.toContain('Correct `install.disk`');
});

test('a missing CNI is blamed on the patch that turns it off', async () => {
  const patch = 'patches: [{ cluster: { network: { cni: { name: none } } } }]';
  const { ichor } = await booted(file(`${patch}\ngitops: { flux: {} }`));

  const said = [await ichor('apply --yes'), await ichor('plan'), await ichor('rebuild --dry-run', 2)];

  for (const text of said.slice(1))
    expect(text).toMatch(new RegExp(`a patch \\(\\S*cluster.yaml:${REST}\\) turns the CNI off`));
  expect(said.join()).not.toContain('the file says');
});

test('an installed node that is down gets no advice on how to boot it into maintenance mode', async () => {
  const { ichor, simulation } = await booted(file('', 'boot: { primary: usb },'));
  simulation.power('w-1', 'off');
  expect(await ichor('plan', 2)).toContain('How to boot');

  simulation.power('w-1', 'on');
  await ichor('apply --yes');
  simulation.power('w-1', 'off');

  expect(await ichor('plan', 2)).not.toContain('How to boot');
});

test('another selector for the same install disk is mentioned only with --verbose', async () => {
  const { ichor, edit } = await running(file());
  await edit('{ serial: S2 }', '{ serial: "S2*" }');

  expect(await ichor('plan')).not.toContain('No effect');
  expect(await ichor('plan --verbose')).toContain('No effect on w-1');
});

test.each([
  ['size: 20GB', 'size: 10GB'],
  ['size: 20GiB', 'size: 10GiB'],
])('before a volume of `%s` is erased for `%s`, the plan says how to keep it', async (before, after) => {
  const { ichor, edit } = await running(file('', `volumes: { data: { disk: { serial: D }, ${before} } },`));
  await edit(before, after);

  expect(await ichor('apply --yes', 4)).toMatch(new RegExp(`To keep the data, set \`${before}\`.*--confirm erase:`));

  await edit(after, before);
  expect(await ichor('plan')).toContain('Nothing to do');
});

test('status is not healthy after the kernel has shut a file system down', async () => {
  const { ichor, simulation } = await running(file('', 'volumes: { data: { disk: { serial: D }, size: 10GB } },'));
  const log = (line: string): void => simulation.fault('w-1', { kind: 'kernel-log', line });

  log('XFS (rbd0): Filesystem has been shut down due to log error (0x2).');
  expect(await ichor('status')).toContain('home: healthy');

  log('XFS (sdb1): Corruption of in-memory data (0x8) detected at xfs_trans_cancel. Shutting down filesystem.');
  expect(await ichor('status', 3)).toMatch(/w-1: The disk sdb \(.*u-data\) has had errors/);
});

test('status names a disk of `machine.disks` that the machine has lost', async () => {
  const disks = 'patches: [{ machine: { disks: [{ device: /dev/sdb, partitions: [{ mountpoint: /var/mnt/a }] }] } }],';
  const { ichor, simulation } = await running(file('', disks));
  await ichor('status');

  simulation.fault('w-1', { kind: 'disk-missing', disk: 'sdb' });

  expect(await ichor('status', 3)).toMatch(/`machine.disks` uses \/dev\/sdb.*`ichor discover[^`]*` lists the disks/);
});

test('a bundle of a simulated cluster comes from the simulated Image Factory', async () => {
  const { ichor } = await booted(file());

  expect(await ichor('image bundle create --to bundle --no-kubernetes')).toContain('bundle: 1 schematics');
});

test('`add` says how to get the secrets back only if it has skipped a machine of some cluster', async () => {
  const { ichor, edit } = await running(file());
  expect(await ichor('add w-2 --yes', 1)).toMatch(/have halted because Talos is already on its disk. To wipe/);

  await edit('  w-1: {', '  # w-1: {');

  expect(await ichor('add w-2 --yes', 1)).toMatch(/To keep its cluster, use the secrets.*"Reset system disk"/);
});
