/** `ichor import cluster --proxmox` on a simulated cluster of a VM and a metal machine. */
import { assert, expect, it } from 'vitest';
import { withVirtualMachines } from '../../../../src/app/import/virtual-machines.ts';
import { readNode } from '../../../../src/app/import/read-node.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createInProcessProxmoxConnector } from '../../../support/proxmox-in-process.ts';

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1:
    role: controlplane
    address: 10.0.4.101
    proxmox: { url: "https://atlas.example:8006", token: { env: T }, node: atlas, vmid: 301, memory: 8GiB, disk: 64GiB }
  w-1: { role: worker, address: 10.0.4.102, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
`;

it('a VM gets its id and host, and a metal machine a note', async () => {
  const world = await operatorWorld(FILE);
  await world.apply();
  assert(world.proxmox !== undefined);
  const session = createInProcessProxmoxConnector(world.clock, world.proxmox).connect(
    { host: 'atlas.example', port: 8006, trust: { kind: 'system' } },
    'ichor@pve!cli=11111111-2222-4333-8444-555555555555',
  );
  const read = async (node: string) => (await world.ask(node, (talos) => readNode(talos, {}))).config;
  const nodes = [await read('cp-1'), await read('w-1')];

  const { configs, notes } = await world.clock.run(withVirtualMachines(nodes, session, new AbortController().signal));

  expect(configs.map(({ facts }) => facts?.values)).toEqual([{ proxmox: { node: 'atlas', vmid: 301 } }, undefined]);
  expect(notes).toMatchObject([{ place: 'w-1', what: 'no VM on Proxmox' }]);
});
