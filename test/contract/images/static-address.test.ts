/** A static address from the first boot by META key 10: on simulated machines, and through the node's life. */
import { describe, expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { machineOf, updateMachine } from '../../../src/sim/machine/turn.ts';
import { loadSound } from '../../support/cluster-file.ts';

const file = (worker: string, network = 'nameservers: [1.1.1.1]'): string => `ichor: 1
name: small
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, ${network} }
scheduling: true
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: ssd } }
  w-1: { role: worker, mac: "00:23:24:00:00:11", install: { disk: virtio }, ${worker} }
`;
const STATIC = 'image: { staticAddress: true }';
const VM =
  'proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, vmid: 311, memory: 4GiB, disk: 32GiB, source: qcow2 }';
const confirmed = ['publish:factory.talos.dev', 'move:w-1', 'erase:w-1'];

async function applied(text: string, inside?: OperatorWorld): Promise<OperatorWorld> {
  const world = await operatorWorld(text, { confirmed, ...(inside && { inside }) });
  const result = await world.apply();
  expect(result, `${result.message} ${result.hint}`).toMatchObject({ exit: 0 });
  return world;
}

const worker = ({ simulation }: OperatorWorld) => simulation.inspect().find(({ name }) => name === 'w-1');
const metaOf = ({ simulation }: OperatorWorld) => simulation.view('w-1').machine.meta['0x0a'];

test.each([
  [`, ${STATIC}`, [{ action: 'publish', subject: 'factory.talos.dev' }]],
  ['', []],
])('a plan lists the consent to publish an image only if that has an address (%#)', async (keys, consents) => {
  const { plan } = await (await operatorWorld(file(`address: 10.0.4.111, ${VM}${keys}`))).plan();

  expect(plan.consents ?? []).toMatchObject(consents);
});

test('a VM from a disk image with its address needs no upgrade for that other schematic', async () => {
  const world = await applied(file(`address: 10.0.4.111, ${STATIC}, ${VM}`));

  expect(world.events).toContainEqual(
    expect.objectContaining({ step: 'reach-node/w-1', evidence: 'reachable in maintenance mode at 10.0.4.111' }),
  );
  expect(worker(world)).toMatchObject({ boots: 1, addresses: ['10.0.4.111'] });
});

test.each([
  ['a bond', 'link: bond0, links: [{ name: bond0, bond: { interfaces: [enp1s0], mode: active-backup } }]'],
  ['a VLAN', 'link: enp1s0.40, links: [{ name: enp1s0, vlans: [{ vlanId: 40 }] }]'],
])('an address moves to %s only once META no longer has it', async (_, links) => {
  const inside = await applied(file(`address: 10.0.4.111, link: enp1s0, ${STATIC}`));
  const world = await operatorWorld(file(`address: 10.0.4.111, ${links}`), { inside });

  expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('w-1 -- meta delete 10') });

  await world.ask('w-1', (session) => session.metaDelete(10));
  expect((await world.plan()).plan.steps.map(({ id }) => id)).toContain('change-network/w-1');
});

test.each([
  ['the file has the key', `, ${STATIC}`],
  ['only its first medium had the key', ''],
])('a node that moves where %s has only its new address, also after a reset', async (_, image) => {
  const first = await applied(file(`address: 10.0.4.111, ${STATIC}`));

  const world = await applied(file(`address: 10.0.4.112${image}`), first);

  expect(world.events.map(({ step }) => step)).not.toContain('upgrade/w-1');
  expect(worker(world)).toMatchObject({ addresses: ['10.0.4.112'] });
  expect(await world.work({ verb: 'reset', node: 'w-1' })).toMatchObject({ exit: 0 });
  expect(worker(world)).toMatchObject({ stage: 'maintenance', addresses: ['10.0.4.112'] });
});

test('a move that is stopped before it has written META is finished by the next run', async () => {
  const first = await applied(file(`address: 10.0.4.111, ${STATIC}`));
  const text = file(`address: 10.0.4.112, ${STATIC}`);
  const stop = new AbortController();
  first.simulation.faults.add({ method: 'MetaWrite', fault: { kind: 'silent' } });
  first.simulation.faults.onHit(() => stop.abort());

  expect(await (await operatorWorld(text, { inside: first, confirmed })).apply(stop.signal)).toMatchObject({
    exit: 130,
  });

  first.simulation.faults.clear();

  expect(worker(await applied(text, first))).toMatchObject({ addresses: ['10.0.4.112'], nodeReady: true });
});

test('a running node gets the key without a reboot, but never an address that its config has not tried', async () => {
  const first = await applied(file('address: 10.0.4.111'));
  const boots = worker(first)?.boots;
  const other =
    '{ address: 10.0.4.200/24, linkName: enx002324000011, family: inet4, flags: permanent, layer: platform }';

  await applied(file(`address: 10.0.4.111, ${STATIC}`), first);
  const world = await operatorWorld(
    file(`address: 10.0.4.111, image: { meta: [{ key: 10, value: { addresses: [${other}] } }] }`),
    { inside: first },
  );

  expect(await world.apply()).toMatchObject({ exit: 2, hint: expect.stringContaining('with no rollback') });
  expect([metaOf(first), worker(first)?.boots]).toEqual([expect.stringContaining('10.0.4.111/24'), boots]);
});

test('META names a VLAN on a long link name as Talos does, in 15 characters', async () => {
  const links = 'link: enp129s0f0np0.100, links: [{ name: enp129s0f0np0, vlans: [{ vlanId: 100 }] }]';
  const { nodes } = await loadSound(file(`address: 10.0.4.111, ${STATIC}, ${links}`));

  expect(nodes[1]?.meta?.[0]?.value).toMatch(/linkName: enp1[0-9a-f]{6}\.100\n/);
});

describe.each([
  ['META', STATIC],
  ['a cloud-init drive', `platform: nocloud, ${VM}`],
])('a node that has its gateway from %s too', (_, keys) => {
  async function changeGateway(routers: readonly string[], address = '10.0.4.111') {
    const first = await applied(file(`address: 10.0.4.111, ${keys}`));
    first.simulation.act('w-1', (turn) => {
      const { surroundings } = machineOf(turn);
      if (surroundings) updateMachine(turn, { surroundings: { ...surroundings, gateways: routers } });
    });
    const text = file(`address: ${address}, gateway: 10.0.4.2, ${keys}`);
    const world = await operatorWorld(text, { inside: first, confirmed: [...confirmed, 'reboot:w-1'] });
    const { exit, message, hint } = await world.apply();

    return {
      exit,
      message,
      hint,
      gateways: world.simulation.view('w-1').network.gateways.map(({ gateway }) => gateway),
    };
  }

  test.each(['10.0.4.111', '10.0.4.112'])('gets a new one at %s, also when the old router is gone', async (address) => {
    const result = await changeGateway(['10.0.4.2'], address);

    expect(result, `${result.message} ${result.hint}`).toMatchObject({ exit: 0, gateways: ['10.0.4.2'] });
  });

  test('keeps the old one when the new one does not work', async () => {
    expect(await changeGateway(['10.0.4.1'])).toMatchObject({
      exit: 3,
      message: expect.stringContaining('the gateway 10.0.4.2 to answer'),
      gateways: ['10.0.4.1'],
    });
  });
});
