/** Whatever Proxmox would refuse after a node is wiped is refused in the plan, and nothing else is. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { messageOf } from '../../../../src/base/errors.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { proxmoxAdmin } from '../../../support/proxmox-admin.ts';

const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [10.0.4.1] }
platform: nocloud
proxmox: { url: "https://atlas:8006", token: { env: T }, node: atlas, memory: 4GiB, disk: 32GiB }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, proxmox: { vmid: 301 } }
  w-1: { role: worker, address: 10.0.4.111, proxmox: { vmid: 311 } }
`;
const signal = new AbortController().signal;
const OPERATIONS = {
  rebuild: () => operations.rebuild({ node: 'w-1' }),
  rebuildAll: () => operations.rebuildAll({}),
  destroy: () => operations.destroy({ node: 'w-1' }),
  destroyAll: () => operations.destroyAll({}),
};
type Name = keyof typeof OPERATIONS;
type Admin = ReturnType<typeof proxmoxAdmin>;

test.each<[string, (admin: Admin) => Promise<unknown>, refused: Name[], working: Name[]]>([
  ['has the snapshot before', (admin) => admin.snapshot(311, 'before'), ['rebuild', 'rebuildAll'], ['destroy']],
  ['has the replication job 311-0', (admin) => admin.replicate(311), ['destroy', 'destroyAll'], ['rebuild']],
  ['is an HA resource', (admin) => admin.manage(311), ['rebuild', 'destroy', 'destroyAll'], ['rebuildAll']],
  [
    'is protected',
    (admin) => admin.set(311, { protection: '1' }),
    ['rebuild', 'rebuildAll', 'destroy', 'destroyAll'],
    [],
  ],
])('a VM that %s is refused in the plan, or the run succeeds', async (obstacle, arrange, refused, working) => {
  const snapshots = { save: (chunks: AsyncIterable<Uint8Array>) => buffer(Readable.from(chunks)).then(() => 'saved') };
  const world = await operatorWorld(FILE, { confirmed: ['erase:w-1', 'erase:cp-1', 'destroy:home'], snapshots });
  expect(await world.apply()).toMatchObject({ exit: 0 });

  await arrange(proxmoxAdmin(world.proxmox));

  for (const name of refused) {
    const answer = await world.using((one) => one.preview(OPERATIONS[name](), signal)).then(() => 'a plan', messageOf);
    expect(answer, name).toContain(obstacle);
  }

  for (const name of working) {
    const result = await world.using((one) => one.run(OPERATIONS[name](), {}, signal));
    expect(result, result.message).toMatchObject({ exit: 0 });
  }
});
