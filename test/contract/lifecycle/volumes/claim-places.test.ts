/** However a claim or a mount is written, the plan names the claim, and an unattended run leaves its data alone. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/converge-operation.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const DISKS = [
  { name: 'sda', sizeBytes: 64 * 2 ** 30, transport: 'ata' },
  { name: 'nvme0n1', sizeBytes: 50 * 2 ** 30, transport: 'nvme', serial: 'N1' },
] as const;
const FILE = `ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.13.9
kubernetes: v1.36.3
scheduling: true
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, mac: "02:00:00:00:00:11", address: 10.0.4.11, install: { disk: /dev/sda } }
`;
const VOLUME = 'volumes: { data: { size: 10GB, disk: { serial: N1 } } }\n';
const DISK =
  'patches: [{ machine: { disks: [{ device: /dev/nvme0n1, partitions: [{ mountpoint: /var/mnt/data }] }] } }]\n';
const bind = (path: string, source = path): string =>
  `patches: [{ machine: { kubelet: { extraMounts: [{ destination: ${path}, source: ${source}, type: bind, options: [bind, rw] }] } } }]\n`;

const base = once(async () => {
  const world = await operatorWorld(FILE, { machine: (made) => ({ ...made, disks: DISKS }) });
  await world.apply();
  return saveWorld(world);
});

/** `mount` is that of the claim's pod. Without it, no pod runs. */
async function edited([before, after]: readonly string[], path: string, mount?: object): Promise<OperatorWorld> {
  const confirmed = ['reboot:cp-1', 'erase:cp-1/nvme0n1'];
  const world = await operatorWorld(FILE + before, { inside: (await base())(), confirmed });
  expect((await world.apply()).exit).toBe(0);

  world.put('/api/v1/persistentvolumes/pv', {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'pv' },
    spec: { hostPath: { path }, capacity: { storage: '1Gi' }, claimRef: { namespace: 'kube-system', name: 'photos' } },
  });

  if (mount !== undefined)
    world.put('/api/v1/namespaces/kube-system/pods/db', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'db', namespace: 'kube-system' },
      spec: {
        nodeName: 'cp-1',
        containers: [{ name: 'db', image: 'busybox', volumeMounts: [{ name: 'c', mountPath: '/d', ...mount }] }],
        volumes: [{ name: 'c', persistentVolumeClaim: { claimName: 'photos' } }],
      },
      status: { phase: 'Running' },
    });

  await world.clock.advance(60_000);
  return operatorWorld(FILE + after, { inside: world, confirmed });
}

const unattended = (world: OperatorWorld) =>
  world.using((one) => one.run(convergeUnattended('all', true), {}, new AbortController().signal));
const lossesOf = async (world: OperatorWorld): Promise<string> =>
  (await world.plan()).plan.findings.flatMap(({ rule, message }) => (rule === 'volumes-lost' ? message : [])).join();

test.each<[string, string[], string]>([
  ['a removed volume', [VOLUME, ''], '/var/mnt/data/pvc'],
  ['an erased volume', [VOLUME, VOLUME.replace('10GB', '5GB')], '/var/mnt/data/pvc'],
  ['a removed volume below it', [VOLUME, ''], '/var/mnt/'],
  ['a new entry of machine.disks', ['', DISK], '/var/mnt/data/pvc'],
  ['a removed entry of machine.disks', [DISK, ''], '/var/mnt/data/pvc'],
  ['a removed kubelet mount', [bind('/var/data'), ''], '/var/data/pvc'],
  ['another source of a kubelet mount', [bind('/var/data'), bind('/var/data', '/var/other')], '/var/data/pvc'],
])('%s names a claim without a node or a pod, and waits for a person', async (_, edit, path) => {
  const world = await edited(edit, path);

  expect(await lossesOf(world)).toContain('kube-system/photos');
  expect((await unattended(world)).plan?.left?.[0]?.why).toContain('of kube-system/photos');
});

test.each<[string, object, number]>([
  ['/var/mnt//data/pvc', {}, 4],
  ['/var/./mnt/other/../data/', {}, 4],
  ['/var/mnt', { subPath: 'data/pvc' }, 4],
  ['/var/mnt', { subPathExpr: 'data/$(POD)' }, 4],
  ['/var/mnt', {}, 4],
  ['/var/mnt', { subPath: 'database' }, 0],
])('a pod on a claim at %s with %j ends the removal of a volume with %i', async (path, mount, exit) => {
  const world = await edited([VOLUME, ''], path, mount);

  expect(await unattended(world)).toMatchObject({ exit: 2, outcomes: [] });
  expect((await world.apply()).exit).toBe(exit);
});

test.each<[string, string[], string]>([
  ['a removed mount that Talos makes anyway', [bind('/var/mnt/data'), ''], '/var/mnt/data/pvc'],
  ['a removed mount beside the claim', [bind('/var/data'), ''], '/var/database/pvc'],
  ['a mount that gives way to its parent', [bind('/var/data/pvc'), bind('/var/data')], '/var/data/pvc'],
  ['a new mount', ['', bind('/var/data')], '/var/data/pvc'],
])('%s runs unattended', async (_, edit, path) => {
  const world = await edited(edit, path, {});

  expect([await lossesOf(world), (await unattended(world)).exit]).toEqual(['', 0]);
});

test('a run that leaves a step to a person does not say that every step is done', async () => {
  const world = await edited(['', `${VOLUME}labels: { a: b }\n`], '/var/mnt/data/pvc');
  world.simulation.fault('cp-1', { kind: 'file', path: '/var/mnt/data/pvc/kept' });

  const { message, hint } = await unattended(world);

  expect(`${message} ${hint}`).toContain('of kube-system/photos');
  expect(hint ?? '').not.toContain('Every step is done');
});
