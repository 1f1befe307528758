/** `npm run test:talos -- --file`, on simulated machines. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, relative } from 'node:path';
import { build } from 'rolldown';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import type { Survey } from '../../../src/observe/discovery/survey.ts';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import type { DiskHolding, MachineDefinition } from '../../../src/sim/definition.ts';
import { blankMachines, handOver, type Given } from '../../support/given-machines.ts';
import { KUBERNETES_VERSIONS } from '../../talos/cluster/versions.ts';
import { AGE_KEY, type Surroundings } from '../../talos/given/test-cluster.ts';
import { readTestFile, renderFile } from '../../talos/given/test-file.ts';
import { ichorEnvironment } from '../../talos/given/this-computer.ts';
import { takeBack } from '../../talos/lab/lent-nodes.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';
import { jobOnPublished, NEWEST, consentsFor, JOBS } from '../../talos/qemu/jobs.ts';
import { parseVersion } from '../../../src/catalog/version.ts';

const NODE = {
  role: 'controlplane',
  address: { reserved: '10.0.4.11' },
  mac: '00:23:24:00:00:01',
  install: { disk: { serial: 'S1' } },
};
const FILE = {
  ichor: 1,
  name: 'spare',
  endpoint: 'https://10.0.4.100:6443',
  talos: 'v1.13.9',
  kubernetes: 'v1.35.4',
  network: { subnet: '10.0.4.0/24', gateway: '10.0.4.1', vip: '10.0.4.100' },
  nodes: { 'cp-1': NODE },
};
const CONFIRMED = { confirm: ['erase:cp-1'] };
const EXAMPLES = readdirSync('examples')
  .map((name) => `examples/${name}/cluster.yaml`)
  .filter((path) => existsSync(path));

test("the lab's container and machine pass every scenario, and the lab can use the cluster afterwards", async () => {
  const lab = await openLab({ workers: 0, hasVm: true });
  const given = await handOver(lab);
  const usersFiles = () =>
    readdirSync(lab.folder).map((name) => name !== 'run' && readFileSync(join(lab.folder, name), 'utf8'));
  const before = usersFiles();
  const upgrades = { talos: 'v1.14.1', kubernetes: `v${KUBERNETES_VERSIONS.newer}` };

  expect(await given.run({ confirm: ['erase:cp-1', 'erase:vm-1'], upgrades }), given.said.join('\n')).toBe(0);

  expect(given.read('report.md')).toMatch(/^7 passed, 4 skipped\.[^]*cp-1 was skipped, since it is a container/m);
  expect(given.read('report.md')).toContain('last pod probe: pod traffic, Services and DNS work on');

  // From the medium, and for the install, the upgrade, the reboot and the restore.
  expect(lab.vm.boots()).toBe(5);
  expect(usersFiles()).toEqual(before);
  takeBack(given.outside.folder, lab.folder);
  expect(await lab.ichor(['plan'], () => undefined).ended).toBe(0);
});

test('a run that is stopped in each scenario goes on there, and a run with other secrets is refused', async () => {
  const lab = await openLab({ workers: 1 });
  const given = await handOver(lab);
  const request = { confirm: ['erase:cp-1', 'erase:w-1'] };

  for (const name of ['bring-up', 'changes', 'reboot', 'restore']) {
    const stop = new AbortController();
    const ichor: Surroundings['ichor'] = (args, onLine) =>
      given.outside.ichor(args, (line) => {
        onLine(line);
        if (given.said.includes(`${name}: started`) && /"manual"|"message":"accepted/.test(line)) stop.abort();
      });
    expect(await given.run(request, { signal: stop.signal, ichor }), given.said.join('\n')).toBe(130);
    expect(given.read('report.md')).toContain(`| ${name} | interrupted |`);
    await given.outside.wait(60_000);
  }

  expect(await given.run(), given.said.join('\n')).toBe(0);

  expect(given.said.filter((line) => line === 'backup: started')).toHaveLength(1);
  expect(given.read('report.md')).toMatch(/^5 passed, 6 skipped\.[^]*is a container[^]*--upgrade-kubernetes/m);
  const other = await handOver(lab, 'other');
  writeFileSync(join(other.outside.folder, 'progress.json'), given.read('progress.json'));
  await expect(other.run(request)).rejects.toThrow('cp-1 does not answer in maintenance mode');

  writeFileSync(join(lab.folder, 'cluster.yaml'), stringify(FILE));
  await expect(given.run(request)).rejects.toThrow('belongs to a run on other nodes');
});

test('each scenario fails if Ichor only says that it has done the work', async () => {
  const given = await blankMachines(FILE);
  const request = { ...CONFIRMED, upgrades: { talos: 'v1.14.1', kubernetes: 'v1.36.3' } };

  for (const name of ['bring-up', 'changes', 'talos-upgrade', 'kubernetes-upgrade', 'reboot', 'restore']) {
    const ichor: Surroundings['ichor'] = (args, onLine) =>
      given.said.includes(`${name}: started`)
        ? { ended: Promise.resolve(0), kill: () => undefined }
        : given.outside.ichor(args, onLine);

    expect(await given.run(request, { ichor })).toBe(3);
    expect(given.read('report.md')).toContain(`| ${name} | failed |`);
  }

  expect(await given.run({}, { about: 'Another commit' }), given.said.join('\n')).toBe(0);
  expect(given.read('report.md').match(/in an earlier run: Simulated/g)).toHaveLength(6);
  expect(given.read('report.md')).toMatch(/^7 passed, 4 skipped\.[^]*A failed attempt of reboot/m);
});

test('the disks are listed, and even a blank one needs consent', async () => {
  const given = await blankMachines(FILE, withDisks({ S1: undefined, S2: 'ceph' }));

  await expectRefusal(given, given.run(), /--confirm erase:cp-1`/);

  expect(given.said.join('\n')).toMatch(/ERASED .*sda.*no known content\n +kept .*sdb.*Ceph/);
});

test.each([
  ['data on the install disk', { S1: 'windows' }, /--confirm erase:cp-1,erase:cp-1\/sda`/],
  ['Talos on another disk', { S1: undefined, S2: 'talos' }, /Talos partition \w+ on \/dev\/sdb/],
  ['no install disk', { S2: undefined }, /does not select exactly one disk/],
] as const)('a machine with %s is refused', async (_, disks, reason) => {
  const given = await blankMachines(FILE, withDisks(disks));

  await expectRefusal(given, given.run(CONFIRMED), reason);
});

test('another machine, a used address and an upgrade to the same version are refused', async () => {
  const given = await blankMachines(FILE);
  const edit = (change: object) =>
    writeFileSync(
      join(given.folder, 'cluster.yaml'),
      stringify({ ...FILE, nodes: { 'cp-1': { ...NODE, ...change } } }),
    );
  const using = (used: string) => ({ isInUse: async (ip: string) => ip === used });
  const moving = { ...CONFIRMED, at: { 'cp-1': '10.0.4.11' } };

  await expectRefusal(given, given.run(CONFIRMED, using('10.0.4.100')), /would take as the VIP/);
  await expectRefusal(given, given.run({ ...CONFIRMED, upgrades: { talos: 'v1.13.9' } }), /is not newer/);
  edit({ mac: '00:23:24:00:00:02' });
  await expectRefusal(given, given.run(CONFIRMED), /00:23:24:00:00:0/);
  edit({ address: '10.0.4.50' });
  await expectRefusal(given, given.run(CONFIRMED), /--at cp-1=IP/);
  await expectRefusal(given, given.run(moving, using('10.0.4.50')), /would take as its address/);
  await given.run(moving, stoppingAt('changes'));
  expect(given.read('report.md')).toContain('| bring-up | passed |');
});

test('a machine is refused unless its own disks can be listed', async () => {
  const given = await blankMachines(FILE);
  const seen = await given.outside.survey('10.0.4.11');
  const cases: readonly (readonly [Partial<Survey>, RegExp])[] = [
    [{ identity: { macs: ['00:23:24:00:00:02'] } }, /at 10\.0\.4\.11 is not cp-1/],
    [{ platform: 'container' }, /has the platform container/],
    [{ disks: seen.disks.map((disk) => ({ ...disk, isUnread: true })) }, /has not read \/dev\//],
  ];
  for (const [change, reason] of cases)
    await expectRefusal(given, given.run(CONFIRMED, { survey: async () => ({ ...seen, ...change }) }), reason);

  const nodes = { 'cp-1': { role: 'controlplane', address: '10.0.4.11', platform: 'container' } };
  writeFileSync(join(given.folder, 'cluster.yaml'), stringify({ ...FILE, nodes }));
  await expectRefusal(given, given.run(CONFIRMED), /has the platform metal/);
});

test('a continued run takes no new VIP', async () => {
  const given = await blankMachines(FILE);
  await given.run(CONFIRMED, stoppingAt('bring-up'));
  const moved = { endpoint: 'https://10.0.4.101:6443', network: { ...FILE.network, vip: '10.0.4.101' } };
  writeFileSync(join(given.folder, 'cluster.yaml'), stringify({ ...FILE, ...moved }));

  await expectRefusal(given, given.run(CONFIRMED), /other nodes or addresses/);
});

test('a Node that was Ready only in another boot does not pass', async () => {
  const given = await blankMachines(FILE);
  const witness: Surroundings['witness'] = async (addressOf) => {
    const real = await given.outside.witness(addressOf);
    return { ...real, readFile: async (node, path) => (path.endsWith('boot_id') ? 'new' : real.readFile(node, path)) };
  };

  expect(await given.run(CONFIRMED, { witness })).toBe(3);
  expect(given.read('report.md')).toContain('has not reported Ready since the last boot');
});

test('the report of a failure has its cause, and no secret', async () => {
  const auth = { username: 'me', password: 'inline-4711-word' };
  const given = await blankMachines({
    ...FILE,
    patches: [{ machine: { registries: { config: { 'registry.test': { auth } } } } }],
  });
  const secrets = [auth.password, 'variable-4711', ...secretValuesOf(parseBundle(given.read('secrets.yaml')))];
  const ichor: Surroundings['ichor'] = (args, onLine) => {
    if (!args.includes('--yes')) return given.outside.ichor(args, onLine);
    secrets.push(given.read(AGE_KEY), parse(given.read('talosconfig')).contexts.spare.key);
    throw new Error(['the cause', ...secrets].join('\n'));
  };

  expect(await given.run(CONFIRMED, { ichor, secrets: ['variable-4711'] })).toBe(3);

  expect(given.read('report.md')).toMatch(/^1 failed, 10 not run\.[^]*the cause/m);
  const written = [given.read('report.md'), given.read('progress.json'), ...given.said].join('\n');
  for (const secret of secrets) expect(written).not.toContain(secret);
});

test.each<[string, object]>([
  ['secrets', { secrets: 'theirs.sops.yaml' }],
  ['endpoint', { endpoint: { url: 'https://theirs.test:6443', outside: 'haproxy' } }],
  ['volumes', { volumes: { data: { disk: { serial: 'theirs' }, size: '1GB' } } }],
  ['backup', { backup: { to: 's3://theirs/home' } }],
  ['gitops', { gitops: { flux: { repo: 'https://theirs.test/ops' } } }],
  ['gates', { gates: { hook: { before: ['./theirs.sh'] } } }],
  ['hardware: zfs', { hardware: ['zfs'] }],
  ['extensions: tailscale', { image: { extensions: ['tailscale'] } }],
  ['kernelArgs: siderolink.api', { image: { kernelArgs: ['siderolink.api=https://theirs.test'] } }],
  ['patch machine.disks', { patches: [{ machine: { disks: [{ device: '/dev/theirs' }], time: { disabled: true } } }] }],
  ['patch cluster.extraManifests', { patches: [{ cluster: { extraManifests: ['https://theirs.test/all.yaml'] } }] }],
  ['patch UserVolumeConfig', { patches: [{ apiVersion: 'v1alpha1', kind: 'UserVolumeConfig', name: 'theirs' }] }],
  [
    'patch that is not a YAML map',
    { patches: [[{ op: 'add', path: '/machine/disks', value: [{ device: 'theirs' }] }]] },
  ],
])('%s is left out, and named', async (name, settings) => {
  const { content, leftOut } = await readTestFile('cluster.yaml', () => stringify({ ...FILE, ...settings }));

  expect(leftOut).toEqual([name]);
  expect(renderFile(content)).not.toMatch(/theirs|zfs|tailscale/);
});

test('base files, classes and patch files are resolved, and only the variables of kept patches are read', async () => {
  const files: Record<string, object> = {
    'cluster.yaml': { ...FILE, extends: 'base/base.yaml', nodes: { 'cp-1': { ...NODE, class: 'mini' } } },
    'base/base.yaml': {
      variables: { PROXY: { file: 'proxy' }, OTHER: { exec: ['./theirs.sh'] } },
      classes: { mini: { patches: ['@patch.yaml'] } },
    },
    'base/patch.yaml': { machine: { env: { https_proxy: '${PROXY}' }, nodeAnnotations: { other: '${OTHER}' } } },
  };

  const { cluster, variables } = await readTestFile('cluster.yaml', (path) => files[path] && stringify(files[path]));

  expect(cluster.nodes[0]?.patches.map(({ text }) => parse(text))).toEqual([
    { machine: { env: { https_proxy: '${PROXY}' } } },
  ]);
  expect([...variables]).toEqual([['GIVEN_PROXY', { kind: 'file', path: 'base/proxy' }]]);
});

test.each(EXAMPLES)('nothing in the test cluster of %s leads beyond its nodes', async (path) => {
  const { cluster } = await readTestFile(path);

  expect(
    [cluster.gitops, cluster.bootstrap, cluster.backup, cluster.keep, ...cluster.features].filter(Boolean),
  ).toEqual([]);
  expect(cluster.nodes.flatMap(({ proxmox, power, volumes }) => [proxmox, power, ...volumes]).filter(Boolean)).toEqual(
    [],
  );
});

test.each([
  [{ address: 'dhcp' }, 'has no fixed address'],
  [{ patches: [{ machine: { network: { interfaces: [{ interface: 'wg0', wireguard: {} }] } } }] }, '`wireguard`'],
])('a node with %j is refused', async (change, reason) => {
  const text = stringify({ ...FILE, nodes: { 'cp-1': { ...NODE, ...change } } });

  await expect(readTestFile('cluster.yaml', () => text)).rejects.toThrow(reason);
});

test("Ichor gets the proxy, and no way to the user's files or stores", () => {
  const names = ['HOME', 'KUBECONFIG', 'TALOSCONFIG', 'XDG_STATE_HOME', 'ICHOR_STORE', 'ICHOR_WORLD', 'SOPS_AGE_KEY'];

  const env = ichorEnvironment(
    { ...Object.fromEntries(names.map((name) => [name, 'theirs'])), https_proxy: 'proxy' },
    '/run',
  );

  expect(Object.values(env).filter((value) => !value?.startsWith('/run/'))).toEqual(['proxy']);
});

test('a kept stack has absolute paths and no secret, and what cannot be kept is named', async () => {
  const password = { file: 'git.token' };
  const files: Record<string, object> = {
    '/ops/cluster.yaml': {
      ...FILE,
      extends: 'base/base.yaml',
      gitops: {
        flux: { repo: 'https://git.test/ops', manifests: ['flux.yaml'], credentials: { username: 'git', password } },
      },
      features: { 'local-path': { install: true }, zfs: true },
      volumes: { data: { disk: { serial: 'S2' } } },
      backup: { to: 's3://theirs/home' },
    },
    '/ops/base/base.yaml': {
      network: { kubeProxy: false, cni: { cilium: { values: ['values.yaml', { a: password }] } } },
    },
    '/ops/base/values.yaml': { hubble: { enabled: false } },
    '/ops/flux.yaml': {},
  };
  const readFile = (path: string) => files[path] && stringify(files[path]);

  const { content, leftOut, variables } = await readTestFile('/ops/cluster.yaml', readFile, { keepsStack: true });

  expect(content).toMatchObject({
    network: { kubeProxy: false, cni: { cilium: { values: ['/ops/base/values.yaml', { a: password }] } } },
    gitops: { flux: { manifests: ['/ops/flux.yaml'], credentials: { password: { env: 'STACK_SECRET_1' } } } },
    features: { 'local-path': { install: true } },
    nodes: { 'cp-1': { volumes: { data: { disk: { serial: 'S2' } } } } },
  });
  expect([...variables]).toEqual([['STACK_SECRET_1', { kind: 'file', path: '/ops/git.token' }]]);
  expect(leftOut).toEqual(['backup', 'features.zfs']);
});

test.each(EXAMPLES)('the stack of %s can be kept, without its backups, power control and VMs', async (path) => {
  const { cluster } = await readTestFile(path, undefined, { keepsStack: true });

  expect(
    [cluster.backup, cluster.keep, ...cluster.nodes.flatMap(({ proxmox, power }) => [proxmox, power])].filter(Boolean),
  ).toEqual([]);
});

test('with a kept stack, a disk that a volume may take is not called kept, and the run goes on only with the flag', async () => {
  const file = {
    ...FILE,
    volumes: { data: { disk: { serial: 'S2' } } },
    gitops: { flux: { repo: 'https://git.test/ops' } },
  };
  const given = await blankMachines(file, withDisks({ S1: undefined, S2: undefined }));

  await expectRefusal(given, given.run({ keepsStack: true }), /each disk that a volume selects/);
  expect(given.said.join('\n')).toMatch(/AT RISK .*sdb/);

  expect(await given.run({ ...CONFIRMED, keepsStack: true, only: ['backup', 'restore'] }), given.said.join('\n')).toBe(
    0,
  );
  expect(given.read('report.md')).toMatch(/^3 passed, 8 skipped/m);
  expect(given.read('report.md')).toMatch(/Flux has applied .*the volume data of cp-1 is ready/);
  await expect(given.run()).rejects.toThrow('installed with --keep-stack');
  await expect(given.run({ only: ['reboots'] })).rejects.toThrow('which is not a scenario');
});

test.each([
  ['bring-up', /kustomizations\/flux-system$/, {}, 'the Kustomization flux-system is not ready'],
  ['storage', /volume-reader$/, { phase: 'Failed' }, 'failed in the pod volume-reader'],
])('with a kept stack, %s fails if the witness sees another state than Ichor', async (name, path, status, reason) => {
  const stack = { features: { 'local-path': { install: true } }, gitops: { flux: { repo: 'https://git.test/ops' } } };
  const given = await blankMachines({ ...FILE, ...stack });
  const witness: Surroundings['witness'] = async (addressOf) => {
    const honest = await given.outside.witness(addressOf);
    const get = async (wanted: string, node?: string): Promise<unknown> => {
      const object = await honest.get(wanted, node);

      return object !== undefined && path.test(wanted) ? { status } : object;
    };

    return { ...honest, get };
  };

  expect(await given.run({ ...CONFIRMED, keepsStack: true, only: ['storage'] }, { witness })).toBe(3);

  expect(given.read('report.md')).toContain(`| ${name} | failed |`);
  expect(given.read('report.md')).toContain(reason);
});

const NEXT_CANDIDATE = `v1.${parseVersion(NEWEST.talos).minor + 1}.0-rc.0`;

test.each(Object.entries({ ...JOBS, 'newest-talos': jobOnPublished(NEXT_CANDIDATE) }))(
  "the workflow's job %s passes, and skips none of its scenarios",
  async (_, job) => {
    const given = await blankMachines(job.file);

    expect(await given.run({ ...job, confirm: consentsFor(job) }), given.said.join('\n')).toBe(0);

    for (const name of job.only) expect(given.read('report.md')).toContain(`| ${name} | passed |`);
  },
);

test('the code imports nothing of the lab, not even indirectly', async () => {
  const { output } = await build({
    input: './test/talos/given/main.ts',
    platform: 'node',
    external: /^[^./]/,
    treeshake: false,
    write: false,
  });

  const modules = output.flatMap((chunk) => (chunk.type === 'chunk' ? chunk.moduleIds : []));
  const paths = modules.filter((id) => isAbsolute(id)).map((id) => relative('.', id));
  const folders = paths.map((path) => (path.startsWith('src/') ? 'src' : dirname(path)));
  expect(new Set(folders)).toEqual(new Set(['src', 'test/talos/given', 'test/talos/shared']));
});

async function openLab(shape: { workers: number; hasVm?: true }): ReturnType<typeof openSimulatedBackend> {
  const blueprint = { controlPlanes: 1, talos: '1.13.9', kubernetes: KUBERNETES_VERSIONS.older, ...shape } as const;
  const lab = await openSimulatedBackend(blueprint, { bootTimeout: Infinity });
  onTestFinished(() => lab.close());
  return lab;
}

function stoppingAt(scenario: string): Partial<Surroundings> {
  const stop = new AbortController();
  return { signal: stop.signal, say: (line) => (line === `${scenario}: started` ? stop.abort() : undefined) };
}

/** The disks sda and sdb, by serial number. */
function withDisks(contents: Readonly<Record<string, DiskHolding['kind'] | undefined>>) {
  return (machine: MachineDefinition): MachineDefinition => ({
    ...machine,
    disks: machine.disks.flatMap((disk) =>
      Object.entries(contents).map(([serial, kind], index) => ({
        ...disk,
        name: `sd${'ab'[index]}`,
        serial,
        ...(kind && { holds: { kind } }),
      })),
    ),
  });
}

async function expectRefusal({ simulation }: Given, run: Promise<number>, reason: RegExp): Promise<void> {
  expect(await run.then(String, ({ message, hint }) => `${message}\n${hint}`)).toMatch(reason);
  expect(simulation.inspect().map(({ stage }) => stage)).toEqual(['maintenance']);
}
