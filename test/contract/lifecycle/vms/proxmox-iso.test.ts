/** A VM has its ISO while its system disk may be empty, and can migrate at all other times. */
import { expect, test } from 'vitest';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { proxmoxAdmin } from '../../../support/proxmox-admin.ts';

const FILE = `ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
scheduling: true
platform: nocloud
proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, memory: 4GiB, disk: 32GiB }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { vmid: 301 } }
  w-1: { role: worker, address: 10.0.4.111, proxmox: { vmid: 311 } }
`;
const EMPTY = 'none,media=cdrom';
const { signal } = new AbortController();
const confirmed = ['erase:w-1', 'erase:w-1/sda'];

const open = (options: WorldOptions = {}) =>
  operatorWorld(FILE, { confirmed, proxmox: (made) => ({ ...made, nodes: ['atlas', 'helios'] }), ...options });
const driveOf = async (world: OperatorWorld) => (await proxmoxAdmin(world.proxmox).config(311))['ide0'];
const migrate = (world: OperatorWorld) =>
  proxmoxAdmin(world.proxmox).call('POST', '/nodes/atlas/qemu/311/migrate', { target: 'helios' });
const wipeDisk = (world: OperatorWorld) => world.work({ verb: 'reset', node: 'w-1', what: ['system-disk'] });
const planned = async (world: OperatorWorld) => (await world.plan()).plan.steps.map(({ id }) => id);

async function expectDone(run: Promise<{ exit: number; message: string }>): Promise<void> {
  const { exit, message } = await run;
  expect(exit, message).toBe(0);
}

test('the ISO leaves after each install, and returns before each wipe of the system disk', async () => {
  const world = await open();
  await expectDone(world.apply());
  expect(await driveOf(world)).toBe(EMPTY);

  world.simulation.faults.add({ machine: 'proxmox', method: 'config', fault: { kind: 'broken' } });
  expect(await wipeDisk(world)).toMatchObject({ exit: 5, message: expect.stringContaining('cannot read the VM') });
  world.simulation.faults.clear();

  await expectDone(wipeDisk(world));
  expect((await world.plan()).observation.nodes[1]?.reached.kind).toBe('maintenance');
  await expect(migrate(world)).rejects.toThrow('local cdrom image');

  await expectDone(world.apply());
  expect(await driveOf(world)).toBe(EMPTY);

  await expectDone(world.using((opened) => opened.run(operations.rebuild({ node: 'w-1' }), {}, signal)));
  await migrate(world);
  expect(await planned(world)).toEqual([]);
});

test('a VM that was wiped by hand is installed again by the command that the run names', async () => {
  const world = await open();
  await expectDone(world.apply());
  await world.ask('w-1', (session) => session.reset({ graceful: true, reboot: true, partitions: [] }));
  await world.clock.advance(10 * 60_000);

  expect((await world.apply()).hint).toContain('`ichor rebuild --node w-1`');

  const volume = (await proxmoxAdmin(world.proxmox).config(311))['scsi0']?.split(/[:,]/)[1];
  const again = await open({ inside: world, confirmed: [...confirmed, `erase:w-1/${volume}`, 'forget:w-1'] });
  await expectDone(again.using((opened) => opened.run(operations.rebuild({ node: 'w-1' }), {}, signal)));
});

test('a run that stops before the ejection leaves it to the next, and a VM of Ichor 0.4 keeps its ISO', async () => {
  const stop = new AbortController();
  const onEvent = ({ kind, step }: RunEvent): void =>
    void (kind === 'step-done' && step?.startsWith('apply-config/') && stop.abort());
  const stopped = await open({ onEvent });
  expect(await stopped.apply(stop.signal)).toMatchObject({ exit: 130 });

  const admin = proxmoxAdmin(stopped.proxmox);
  const { description = '', ide0 = '' } = await admin.config(311);
  const world = await open({ inside: stopped, computer: 'other' });

  await expectDone(world.apply());
  expect([ide0, await driveOf(world)]).toEqual([expect.stringContaining(':iso/'), EMPTY]);

  await admin.set(311, { ide0, description });
  expect(await planned(world)).toEqual(['eject-iso/w-1']);

  await admin.set(311, { description: description.replace(/^.* iso=.*\n/m, '') });
  expect(await planned(world)).toEqual([]);
});
