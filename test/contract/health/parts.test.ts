/** Checks that images, hardware and features work as promised, on simulated machines after they came up, by the code that runs on real ones. */
import { expect, test } from 'vitest';
import type { Condition } from '../../../src/health/condition.ts';
import { featureFiles } from '../../../src/spec/node-features.ts';
import { operatorWorld, type OperatorWorld } from '../../support/example-world.ts';

const HEAD = `ichor: 1
name: parts
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
scheduling: true
`;

function file(node: string, rest = ''): string {
  return `${HEAD}nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } }, ${node} }
${rest}`;
}

async function up(text: string): Promise<OperatorWorld> {
  const world = await operatorWorld(text);
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return world;
}

/** Another image runs than the one that was installed. */
function withImage({ simulation }: OperatorWorld, extensions: readonly string[]): void {
  simulation.act('cp-1', (turn) => {
    const machine = turn.world.machines['cp-1'];
    const run = machine?.run;
    if (machine === undefined || run === undefined) throw new Error('cp-1 does not run');
    const image = { ...run.image, extensions };
    turn.world = { ...turn.world, machines: { 'cp-1': { ...machine, run: { ...run, image } } } };
  });
}

/** No API server answers any more. */
function silenceKubernetes({ simulation }: OperatorWorld): void {
  simulation.act('cp-1', (turn) => {
    const clusters = Object.fromEntries(
      Object.entries(turn.world.clusters).map(([id, state]) => [
        id,
        { ...state, kubernetes: { ...state.kubernetes, apiServers: {} } },
      ]),
    );
    turn.world = { ...turn.world, clusters };
  });
}

async function conditionsOf(world: OperatorWorld): Promise<ReadonlyMap<string, Condition>> {
  const { conditions } = await world.status();
  return new Map(conditions.map((condition) => [condition.name, condition]));
}

test('the extensions of each node are those of its schematic, with their versions; missing and extra ones are told', async () => {
  const world = await up(file('platform: metal, hardware: [intel], image: { extensions: [iscsi-tools] }'));
  const before = (await conditionsOf(world)).get('image-content');

  withImage(world, ['intel-ucode', 'btrfs']);
  const after = (await conditionsOf(world)).get('image-content');

  expect(before).toMatchObject({
    state: 'succeeded',
    evidence: [expect.stringMatching(/^cp-1: intel-ucode 1\.13\.9, iscsi-tools 1\.13\.9; schematic [0-9a-f]{12}…$/)],
  });
  expect(after).toMatchObject({
    state: 'failed',
    message: 'cp-1: the image does not have iscsi-tools; it has btrfs, which the cluster file does not list',
  });
});

test('an installer of one’s own is taken by its digest, and what it holds is verified after boot', async () => {
  const installer = `registry.example/own/installer:v1.13.9@sha256:${'ab'.repeat(32)}`;
  const text = file(
    `platform: metal, image: { installer: "${installer}", extensions: [kata-containers, firecracker] }`,
  );
  const world = await operatorWorld(text);
  expect(await world.apply()).toMatchObject({ exit: 0 });

  const whole = (await conditionsOf(world)).get('image-content');

  withImage(world, ['kata-containers']);
  const lacking = (await conditionsOf(world)).get('image-content');

  expect(whole).toMatchObject({ state: 'succeeded', evidence: ['cp-1: firecracker 1.13.9, kata-containers 1.13.9'] });
  expect(lacking).toMatchObject({ state: 'failed', message: 'cp-1: the image does not have firecracker' });
});

test('with its document an extension’s service runs; without it, status tells it as installed, not configured', async () => {
  const world = await up(
    file(
      'platform: metal, image: { extensions: [tailscale] }',
      'patches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: tailscale, environment: [TS_AUTHKEY=x] }\n',
    ),
  );
  const before = (await conditionsOf(world)).get('extension-services');

  world.simulation.act('cp-1', (turn) => {
    const machine = turn.world.machines['cp-1'];
    const run = machine?.run;
    const config = run?.config;
    if (machine === undefined || run === undefined || config === undefined) throw new Error('cp-1 does not run');

    const facts = { ...config.facts, extensionServices: [] };
    const service = {
      state: 'Waiting',
      healthMessage: '',
      healthChanged: 0,
      notes: [{ message: 'Waiting for extension service config', state: 'Waiting', at: turn.now }],
    } as const;
    const services = { ...run.services, 'ext-tailscale': service };
    turn.world = {
      ...turn.world,
      machines: { 'cp-1': { ...machine, run: { ...run, services, config: { ...config, facts } } } },
    };
  });
  const after = (await conditionsOf(world)).get('extension-services');

  expect(before).toMatchObject({ state: 'succeeded' });
  expect(after).toMatchObject({
    state: 'failed',
    message: expect.stringContaining(
      'extension tailscale is installed but not configured. The boot cannot finish without the ExtensionServiceConfig tailscale',
    ),
  });
});

test('firmware that the kernel asked for in vain is told with the extension that has it, and is no failure', async () => {
  const world = await up(file('platform: metal, hardware: [realtek-nic]'));
  const before = (await conditionsOf(world)).get('firmware');

  world.simulation.fault('cp-1', {
    kind: 'kernel-log',
    line: 'r8169 0000:02:00.0: Direct firmware load for rtl_nic/rtl8125b-2.fw failed with error -2',
  });
  const after = (await conditionsOf(world)).get('firmware');

  expect(before).toMatchObject({ state: 'succeeded' });
  expect(after).toMatchObject({
    state: 'waiting',
    message: 'cp-1: r8169 0000:02:00.0 asked for rtl_nic/rtl8125b-2.fw: the extension realtek-firmware provides it',
  });
});

test('a Strix Halo has its driver, devices and memory arguments after boot; no device plugin is expected', async () => {
  const world = await up(file('platform: metal, hardware: [amd-strix-halo]'));

  const found = (await conditionsOf(world)).get('hardware-amd-strix-halo');

  expect(found?.state).toBe('succeeded');
  expect(found?.evidence).toEqual(
    expect.arrayContaining([
      'cp-1: the amdgpu extension is installed (version 1.13.9)',
      'cp-1: the running command line has ttm.pages_limit=33554432',
      'cp-1: a PCI device of vendor 1002 is bound to the driver amdgpu',
      'cp-1: /dev/kfd exists',
    ]),
  );
});

test('an argument that the person took away is not asked for', async () => {
  const world = await up(file('platform: metal, hardware: [amd-strix-halo], image: { kernelArgs: [-amd_iommu] }'));

  const found = (await conditionsOf(world)).get('hardware-amd-strix-halo');

  expect(found?.evidence.filter((line) => line.includes('amd_iommu'))).toEqual([]);
  expect(found?.evidence.filter((line) => line.includes('ttm.pages_limit'))).toHaveLength(1);
});

test('an NVIDIA node has its four modules, device, runtime services; only the feature expects label and resource', async () => {
  const world = await up(file('platform: metal, hardware: [nvidia-production], features: { nvidia: true }'));

  const conditions = await conditionsOf(world);
  const found = conditions.get('feature-nvidia');

  expect(conditions.get('hardware-nvidia-production')?.state).toBe('succeeded');
  expect(found?.state).toBe('waiting');
  expect(found?.evidence).toEqual(
    expect.arrayContaining([
      'cp-1: the kernel module nvidia_uvm is loaded',
      'cp-1: ext-nvidia-persistenced is Running',
      'cp-1: /run/cdi/nvidia.yaml exists (from Talos 1.13 on)',
      expect.stringContaining('the Node has no label feature.node.kubernetes.io/pci-0300_10de.present'),
      expect.stringContaining('the Node does not offer nvidia.com/gpu'),
    ]),
  );
});

test('a feature is asked for on its nodes alone; of a node that does not answer it is not known, and does not pass', async () => {
  const text = `${HEAD}nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
features:
  iscsi: { nodes: [w-1] }
  watchdog: { nodes: [w-1] }
`;
  const world = await up(text);
  const before = await conditionsOf(world);

  world.simulation.power('w-1', 'off');
  const after = await conditionsOf(world);

  expect(before.get('feature-iscsi')).toMatchObject({
    state: 'succeeded',
    evidence: ['w-1: the iscsi-tools extension is installed (version 1.13.9)', 'w-1: ext-iscsid is Running'],
  });
  expect(before.get('feature-watchdog')?.evidence).toEqual([
    'w-1: WatchdogTimerStatuses timer exists',
    'w-1: watchdog0 is active and reboots the machine if Talos stops responding for 300 s',
  ]);
  expect(after.get('feature-iscsi')).toMatchObject({ state: 'running', message: '0 of 1 nodes; unknown for w-1' });
});

test('the RuntimeClass that Ichor puts into the cluster is seen there, and a GPU works with the proprietary driver, too', async () => {
  const features = 'features: { kata: true, nvidia: { driver: proprietary, branch: lts } }\n';
  const world = await up(file('platform: metal', features));

  const conditions = await conditionsOf(world);
  const found = conditions.get('feature-kata');

  expect(conditions.get('feature-nvidia')).toMatchObject({
    state: 'waiting',
    evidence: expect.arrayContaining([expect.stringContaining('is bound to the driver nvidia')]),
  });

  expect(found).toMatchObject({ state: 'succeeded' });
  expect(found?.evidence).toEqual(
    expect.arrayContaining(['cp-1: /dev/kvm exists', 'cluster: RuntimeClass kata has the handler kata']),
  );
});

test('local-path-provisioner is found, and its path is compared with the mount of its volume', async () => {
  const world = await up(
    file(
      'platform: metal, volumes: { EPHEMERAL: { maxSize: 50GB, disk: ssd }, data: { size: 100GB, disk: ssd } }',
      'features: { local-path: { volume: data } }\n',
    ),
  );
  const conditionNow = async (): Promise<Condition | undefined> =>
    (await conditionsOf(world)).get('feature-local-path');
  const config = featureFiles(world.cluster, 'local-path').find(({ name }) => name === 'config.yaml')?.document ?? {};
  const place = '/api/v1/namespaces/storage/configmaps/local-path-config';
  const absent = await conditionNow();

  world.put('/apis/storage.k8s.io/v1/storageclasses/local-path', { provisioner: 'rancher.io/local-path' });
  world.put('/apis/apps/v1/namespaces/storage/deployments/local-path-provisioner', {
    spec: { template: { metadata: { labels: { app: 'local-path-provisioner' } } } },
  });
  world.put(place, config);
  const installed = await conditionNow();
  const { observation } = await world.status();
  world.put(place, {
    data: { 'config.json': '{"nodePathMap":[{"node":"cp-1","paths":["/opt/local-path-provisioner"]}]}' },
  });
  const astray = await conditionNow();
  silenceKubernetes(world);
  const silent = await conditionNow();

  expect(absent).toMatchObject({
    state: 'waiting',
    message: 'not installed in the cluster: `ichor export feature local-path` writes the files to install it',
  });
  expect(absent?.evidence).toEqual([
    'cp-1: there is no ConfigMap local-path-config in any namespace',
    'cluster: no StorageClass has the provisioner rancher.io/local-path',
    'cluster: there are no pods app=local-path-provisioner in any namespace',
    'cp-1: the volume u-data is ready',
  ]);
  expect(installed).toMatchObject({
    state: 'succeeded',
    evidence: [
      'cp-1: the volume u-data is ready',
      'cp-1: local-path-provisioner creates volumes in /var/mnt/data, where u-data is mounted',
      'cluster: StorageClass local-path has the provisioner rancher.io/local-path',
      'cluster: 1 of 1 pods matching app=local-path-provisioner in storage are Ready',
    ],
  });
  expect(observation.nodes[0]?.facts.volumes).toMatchObject({
    value: expect.arrayContaining([expect.objectContaining({ id: 'u-data', mountedAt: '/var/mnt/data' })]),
  });
  expect(astray).toMatchObject({
    state: 'failed',
    message:
      'cp-1: local-path-provisioner creates volumes in /opt/local-path-provisioner, but u-data is mounted at /var/mnt/data',
  });
  expect(silent).toMatchObject({
    state: 'running',
    message: '1 of 1 nodes; unknown for Kubernetes',
    evidence: ['cp-1: the volume u-data is ready'],
  });
});

test('while Kubernetes does not answer, what only it can say is not known, and what the node says is', async () => {
  const world = await up(file('platform: metal, hardware: [amd-strix-halo], features: { amd-gpu: true }'));
  silenceKubernetes(world);

  const found = (await conditionsOf(world)).get('feature-amd-gpu');

  expect(found).toMatchObject({ state: 'running', message: '1 of 1 nodes; unknown for Kubernetes' });
  expect(found?.evidence).toContain('cp-1: /dev/kfd exists');
});
