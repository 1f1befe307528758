/** Features whose part in the cluster Ichor installs, on simulated machines: installed after their nodes are ready, tried by use, taken away. */
import { expect, test } from 'vitest';
import { isDeleting } from '../../../src/sim/cluster/workloads.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } }, volumes: { local-path-provisioner: { size: 20GB, disk: { serial: S2 } } } }
features: { FEATURES }
`;

const withFeatures = (features: string, options?: WorldOptions): Promise<OperatorWorld> =>
  operatorWorld(SPEC.replace('FEATURES', features), options);

const evidence = (world: OperatorWorld): readonly string[] =>
  world.events.flatMap((event) =>
    event.kind === 'step-done' && event.step?.startsWith('try-addon/') === true ? [event.evidence ?? ''] : [],
  );

const written = (world: OperatorWorld): string =>
  Object.entries(Object.values(world.simulation.world().clusters)[0]?.kubernetes.written ?? {})
    .flatMap(([name, object]) => (isDeleting(object) ? [] : [name]))
    .join('\n');

test('features are installed once their nodes are ready, tried by use, and removed after a confirmation', async () => {
  const others = 'metrics-server: { install: true }, amd-gpu: { install: true }';
  const world = await withFeatures(`${others}, local-path: { install: true }`);
  const result = await world.apply();
  const { plan } = await world.plan();
  expect(result.exit, result.message).toBe(0);
  expect(evidence(world).toSorted()).toEqual([
    'a pod that asks for a GPU gets one: tried on cp-1',
    'a volume keeps a file when its pod is replaced: tried on cp-1',
    'it reports metrics for every node: tried on cp-1',
  ]);
  expect(written(world)).not.toContain('ichor-test');
  expect(plan.steps).toEqual([]);

  const asked = await (await withFeatures(others, { inside: world })).plan();
  const removed = await withFeatures(others, { inside: world, confirmed: ['remove:addon/local-path'] });
  const removal = await removed.apply();

  expect(asked.plan.findings).toContainEqual(
    expect.objectContaining({
      rule: 'leftover-addon',
      message: expect.stringContaining('local-path 0.0.37'),
      hint: expect.stringContaining('remaining data stays in each node’s volume'),
    }),
  );
  expect(removal.exit, removal.message).toBe(0);
  expect(written(removed)).not.toContain('deployments local-path-storage');
  expect(written(removed)).toContain('metrics-server');
}, 600_000);

const PAIR = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.12.11
kubernetes: v1.34.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
scheduling: true
proxmox: { node: atlas }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } }, proxmox: { vmid: 301 } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } }, proxmox: { vmid: 302 } }
features: { FEATURES }
`;

const OF_PAIR = {
  nvidia: 'nvidia: { nodes: [w-1], install: true }',
  longhorn: 'longhorn: { install: true }',
  tailscale:
    'tailscale: { authKey: { env: KEY }, install: true, operator: { clientId: k1, clientSecret: { env: OAUTH } } }',
  'proxmox-csi':
    'proxmox-csi: { install: true, url: "https://10.0.4.9:8006", tokenId: a@pve!csi, token: { env: TOKEN }, storage: data }',
};

test('GPUs, storage and the tailnet are tried by use on two nodes, and Longhorn clears up by its own job before it goes', async () => {
  const all = Object.values(OF_PAIR).join(', ');
  const world = await operatorWorld(PAIR.replace('FEATURES', all));
  const result = await world.apply();
  const { plan } = await world.plan();
  const [node] = (await world.kubernetesNodes()).filter(({ name }) => name === 'w-1');

  expect(result.exit, result.message).toBe(0);
  expect(evidence(world).toSorted()).toEqual([
    'a pod that asks for a GPU sees it: tried on w-1',
    'a volume keeps a file when its pod moves to another VM of the same host: tried on cp-1, w-1',
    'a volume keeps a file when its pod moves to another node: tried on cp-1, w-1',
    'nodes reach one another through the tailnet: tried on cp-1, w-1',
  ]);
  expect(node?.labels).toMatchObject({
    'topology.kubernetes.io/region': 'proxmox',
    'topology.kubernetes.io/zone': 'atlas',
  });
  expect(plan.steps).toEqual([]);

  const { longhorn: _, ...others } = OF_PAIR;
  const without = PAIR.replace('FEATURES', Object.values(others).join(', '));
  const asked = await (await operatorWorld(without, { inside: world })).plan();
  const removed = await operatorWorld(without, {
    inside: world,
    confirmed: ['remove:addon/longhorn', 'reboot:cp-1', 'sync:manifests'],
  });
  const removal = await removed.apply();
  const done = removed.events.flatMap((event) => (event.kind === 'step-done' ? [event.step] : []));

  // Its nodes keep iSCSI and mounts until somebody has said what is to become of the volumes.
  expect(asked.plan.steps).toEqual([]);
  expect(asked.plan.findings).toContainEqual(expect.objectContaining({ rule: 'leftover-addon', severity: 'warning' }));
  expect(removal.exit, removal.message).toBe(0);
  expect(done.slice(0, 4)).toEqual(['probe-pods/before', 'remove-addon/longhorn', 'save-etcd', 'upgrade/cp-1']);
  expect(written(removed)).not.toMatch(/longhorn-(manager|uninstall|driver-deployer|storageclass)/);
  expect(written(removed)).toContain('nvidia-device-plugin');

  // All others at once, without `features` in the file.
  const bare = PAIR.replace('features: { FEATURES }\n', '');
  const left = await (await operatorWorld(bare, { inside: world })).plan();
  const names = ['nvidia', 'proxmox-csi', 'tailscale'];
  const cleared = await operatorWorld(bare, {
    inside: world,
    confirmed: [...names.map((name) => `remove:addon/${name}`), 'reboot:cp-1', 'interrupt:cp-1', 'sync:manifests'],
  });
  const clearing = await cleared.apply();
  const steps = cleared.events.flatMap((event) => (event.kind === 'step-done' ? [event.step ?? ''] : []));
  const isRemoval = (step: string): boolean => step.startsWith('remove-addon/');

  expect(left.plan.steps).toEqual([]);
  expect(left.plan.findings.flatMap(({ rule, hint }) => (rule === 'leftover-addon' ? [hint] : []))).toEqual(
    names.map((name) => expect.stringContaining(`--confirm remove:addon/${name}`)),
  );
  expect(clearing.exit, clearing.message).toBe(0);
  expect(steps.filter(isRemoval).toSorted()).toEqual(names.map((name) => `remove-addon/${name}`));
  expect(steps.findLastIndex(isRemoval)).toBeLessThan(steps.findIndex((step) => step.startsWith('upgrade/')));
  expect(written(cleared)).not.toMatch(
    /nvidia-device-plugin|proxmox-csi-plugin|storageclasses {2}proxmox|deployments tailscale|operator-oauth|inventory/,
  );

  const images = cleared.simulation.views().map(({ run }) => run?.image.extensions ?? []);
  expect(images.flat().filter((name) => /tailscale|nvidia/.test(name))).toEqual([]);
  const regions = (await cleared.kubernetesNodes()).map(({ labels }) => labels['topology.kubernetes.io/region']);
  expect(regions).toEqual([undefined, undefined]);
  expect((await cleared.plan()).plan.steps).toEqual([]);
}, 600_000);

test('storage is installed beside a tainted control plane, on a tainted worker, and not on a node that is left out', async () => {
  const tainted =
    'w-2: { role: worker, platform: metal, address: 10.0.4.112, mac: "00:23:24:00:00:03", install: { disk: { serial: S3 } }, proxmox: { vmid: 303 }, taints: { disks: NoSchedule } }';
  const features = [
    OF_PAIR.longhorn,
    OF_PAIR['proxmox-csi'].replace('install: true', 'install: true, nodes: [cp-1, w-2]'),
  ];
  const text = PAIR.replace('scheduling: true\n', '').replace(
    'features: { FEATURES }',
    `  ${tainted}\nfeatures: { ${features.join(', ')} }`,
  );
  const world = await operatorWorld(text);
  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect(evidence(world).toSorted()).toEqual([
    'a volume keeps a file when its pod moves to another VM of the same host: tried on cp-1, w-2',
    'a volume keeps a file when its pod moves to another node: tried on w-1, w-2',
  ]);
}, 600_000);

test('local-path is installed into the namespace that the file names', async () => {
  const world = await withFeatures('local-path: { install: true, namespace: storage }');
  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect(result.conditions.filter(({ state }) => !['succeeded', 'skipped'].includes(state))).toEqual([]);
  expect(written(world)).toContain('deployments storage local-path-provisioner');
  expect(written(world)).not.toContain('local-path-storage');
}, 600_000);

test("ROCm's operator takes the place of the device plugin when the file chooses it", async () => {
  const world = await withFeatures('amd-gpu: { install: true }');
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const chosen = await withFeatures('amd-gpu: { install: true, operator: true }', { inside: world });

  const result = await chosen.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(evidence(chosen)).toEqual(['a pod that asks for a GPU gets one: tried on cp-1']);
  expect(written(chosen)).toContain('kube-amd-gpu default-device-plugin');
  expect(written(chosen)).not.toContain('amd-gpu-device-plugin');
});
