/** An edit is finished by a step, or the plan, the run's end and `status` say what stays. The scenarios `laws` and `single-laws` find the cases. */
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { NEWEST } from '../../../../src/catalog/versions.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/index.ts';
import { readAll } from '../../../../src/talos-api/resources/kind.ts';
import { linkKind } from '../../../../src/talos-api/resources/links.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const VERSIONS = [`v${NEWEST.minor}.1`, 'v1.13.9'];
const NEVER = new AbortController().signal;

const machine = (fields: object) => ({ machine: fields });
const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });
const hugePages = (count: number) => machine({ sysctls: { 'vm.nr_hugepages': String(count) } });
const WITHOUT_HOST = machine({ features: { hostDNS: { enabled: true, forwardKubeDNSToHost: false } } });

/** A control plane and two workers. The patches are those of w-1, or of all nodes with `patches` in `more`. */
async function cluster(talos: string, patches: readonly object[], more: object = {}) {
  const fileWith = (own: readonly object[], others: object = more): string => {
    const file = { ...parse(fileOf({ controlPlanes: 1, workers: 2, talos })), ...others };
    file.nodes['w-1'].patches = own;
    return stringify(file);
  };
  const first = await operatorWorld(fileWith(patches));
  expect(await first.apply()).toMatchObject({ exit: 0 });

  const edit = (own: readonly object[], others?: object, options: WorldOptions = {}) =>
    operatorWorld(fileWith(own, others), { inside: first, ...options });
  return { first, edit };
}

async function planOf(world: OperatorWorld) {
  const { plan } = await world.plan();
  return {
    ...plan,
    ids: plan.steps.filter(({ impact }) => impact !== 'none').map(({ id }) => id),
    notices: plan.findings.filter(({ rule }) => rule === 'setting-stays'),
  };
}

async function stayingIn(world: OperatorWorld) {
  return (await world.status()).causes.filter(({ rule }) => rule === 'setting-stays').map(({ summary }) => summary);
}

async function nodeOf(world: OperatorWorld, name: string) {
  return (await world.kubernetesNodes()).find((node) => node.name === name);
}

test.each(VERSIONS)('huge pages reach the Node, and leave it, on %s', async (talos) => {
  const { edit } = await cluster(talos, []);

  for (const [patches, offered] of [
    [[hugePages(64)], '128Mi'],
    [[hugePages(32)], '64Mi'],
    [[], undefined],
  ] as const) {
    const world = await edit(patches);
    expect((await planOf(world)).ids).toEqual(['change-config/w-1', 'restart-service/w-1/kubelet']);
    expect(await world.apply()).toMatchObject({ exit: 0 });

    expect((await nodeOf(world, 'w-1'))?.allocatable['hugepages-2Mi']).toBe(offered);
    expect((await planOf(world)).steps).toEqual([]);
  }
});

test('a run that is stopped after the edit leaves the restart to the next one, on any computer', async () => {
  const { edit } = await cluster('v1.14.1', []);
  const stop = new AbortController();
  const stopped = await edit([hugePages(64)], undefined, {
    onEvent: ({ kind, step }) => void (kind === 'step-done' && step === 'change-config/w-1' && stop.abort()),
  });
  expect(await stopped.apply(stop.signal)).toMatchObject({ exit: 130 });

  const world = await edit([hugePages(64)], undefined, { computer: 'other' });
  expect((await planOf(world)).ids).toEqual(['restart-service/w-1/kubelet']);
  expect(await world.apply()).toMatchObject({ exit: 0 });

  expect((await nodeOf(world, 'w-1'))?.allocatable['hugepages-2Mi']).toBe('128Mi');
});

test('an edit waits for the window together with its restart', async () => {
  const { first, edit } = await cluster('v1.14.1', []);
  const hour = String((new Date(first.clock.now()).getUTCHours() + 6) % 24).padStart(2, '0');
  const world = await edit([hugePages(64)], {
    limits: { windows: [{ hours: `${hour}:00-${hour}:59`, timezone: 'UTC' }] },
  });

  const { ids, held = [] } = await planOf(world);

  expect(ids).toEqual([]);
  expect(held.map(({ step }) => step.id)).toEqual(['change-config/w-1', 'restart-service/w-1/kubelet']);
});

test.each(VERSIONS)("pods resolve outside names after the host's resolver is turned off, on %s", async (talos) => {
  const { edit } = await cluster(talos, []);
  const world = await edit([], { patches: [WITHOUT_HOST] }, { confirmed: ['interrupt:cp-1'] });

  const { ids } = await planOf(world);
  const result = await world.apply();

  expect(ids.filter((id) => id.startsWith('restart-dns/'))).toHaveLength(3);
  expect(result).toMatchObject({ exit: 0, message: expect.stringContaining('keep their old name servers') });
  expect(result.message).toContain('keeps the unused address 169.254.116.108');

  const evidence = world.events.flatMap((event) => (event.kind === 'step-done' ? event.evidence : []));
  expect(evidence.join()).toMatch(/DNS pods? replaced/);
  expect((await planOf(world)).steps).toEqual([]);
});

test('an unattended run makes the restart too', async () => {
  const { edit } = await cluster('v1.14.1', []);
  const world = await edit([hugePages(64)]);

  expect(await world.using((one) => one.run(convergeUnattended('all', true), {}, NEVER))).toMatchObject({ exit: 0 });

  expect((await nodeOf(world, 'w-1'))?.allocatable['hugepages-2Mi']).toBe('128Mi');
});

const mtu = (value: number) => machine({ network: { interfaces: [{ interface: 'eno1', mtu: value }] } });
const offloads = (features: object) => document('EthernetConfig', { name: 'eno1', features });
const hugeMode = (mode: string) => machine({ sysfs: { 'kernel.mm.transparent_hugepage.enabled': mode } });
const nbd = (count: number) => machine({ kernel: { modules: [{ name: 'nbd', parameters: [`nbds_max=${count}`] }] } });

test.each([
  { from: [mtu(1400)], to: [], stays: 'keeps the MTU 1400', hint: '`mtu: 1500`', cure: [mtu(1500)] },
  {
    from: [offloads({ 'rx-gro': false })],
    to: [],
    stays: 'keeps features.rx-gro: false',
    hint: '`features.rx-gro: true`',
    cure: [offloads({ 'rx-gro': true })],
  },
  { from: [hugeMode('never')], to: [], stays: 'stays never', hint: 'enabled: always`', cure: [hugeMode('always')] },
  { from: [nbd(4)], to: [nbd(8)], stays: 'nbd keeps its old parameters', hint: undefined, cure: [nbd(4)] },
])('"$stays" is said by the plan, the run and the status, until its cure or a reboot', async (row) => {
  const { first, edit } = await cluster('v1.14.1', row.from);
  const world = await edit(row.to);
  const said = expect.stringContaining(row.stays);
  expect(await stayingIn(world)).toEqual([]);

  const { notices } = await planOf(world);
  expect(notices).toMatchObject([{ severity: 'notice', node: 'w-1', message: said }]);
  expect(notices[0]?.hint ?? '').toContain(row.hint ?? '');
  expect(await world.apply()).toMatchObject({ exit: 0, message: said });
  expect(JSON.stringify(world.events.filter(({ kind }) => kind === 'step-done'))).not.toContain('in effect');
  expect(await stayingIn(world)).toEqual([said]);
  expect(await planOf(world)).toMatchObject({ steps: [], notices: [] });

  const cured = await edit(row.cure);
  expect(await cured.apply()).toMatchObject({ exit: 0, message: `${first.cluster.name} is up` });
  expect(await stayingIn(cured)).toEqual([]);

  await (await edit(row.from)).apply();
  await world.apply();
  expect(await stayingIn(world)).toEqual([said]);
  expect(await world.work({ verb: 'reboot', node: 'w-1' })).toMatchObject({ exit: 0 });
  expect(await stayingIn(world)).toEqual([]);
});

test('a later run does not repeat what an earlier edit has left, and `status` still reports it', async () => {
  const { first, edit } = await cluster('v1.14.1', []);
  const domains = document('ResolverConfig', { searchDomains: { domains: ['home.test'] } });
  const said = expect.stringContaining('keep their old search domains');
  expect(await (await edit([domains])).apply()).toMatchObject({ exit: 0, message: said });

  const later = await edit([domains, machine({ sysctls: { 'vm.max_map_count': '262144' } })]);

  expect(await later.apply()).toMatchObject({ exit: 0, message: `${first.cluster.name} is up` });
  expect(await stayingIn(later)).toEqual([said]);
});

test('a card keeps its MTU, and a link that Talos deletes leaves nothing', async () => {
  const { edit } = await cluster('v1.13.9', [mtu(1400), document('BridgeConfig', { name: 'br7', mtu: 1300 })]);
  const world = await edit([]);

  expect((await planOf(world)).notices.map(({ message }) => message)).toEqual([expect.stringContaining('MTU 1400')]);
  await world.apply();

  const links = await world.ask('w-1', (session) => readAll(session, linkKind));
  expect(links.find(({ name }) => name === 'eno1')?.mtu).toBe(1400);
});

test('a setting that was made on the node, and stays in its config, is not announced', async () => {
  const { first, edit } = await cluster('v1.14.1', [hugePages(64), hugeMode('never')]);
  await first.forgetApplied();

  const { ids, notices } = await planOf(await edit([machine({ sysctls: { 'vm.swappiness': '10' } })]));

  expect({ ids, notices }).toEqual({ ids: ['change-config/w-1'], notices: [] });
});

test.each(VERSIONS)('a module that was never loaded goes without a reboot on %s', async (talos) => {
  const { edit } = await cluster(talos, [nbd(4)]);
  await (await edit([nbd(4), machine({ kernel: { modules: [{ name: 'snd_usb_audio' }] } })])).apply();

  expect((await planOf(await edit([nbd(4)]))).ids).toEqual(['change-config/w-1']);
  expect((await planOf(await edit([]))).consents).toMatchObject([{ action: 'reboot', subject: 'w-1' }]);
});

test('both halves of a move to EtcFileConfig wait for the reboot, and later edits restart the kubelet', async () => {
  const nfs = (contents: string) => document('EtcFileConfig', { name: 'nfsmount.conf', contents });
  const old = machine({ files: [{ path: '/etc/nfsmount.conf', op: 'overwrite', permissions: 0o644, content: 'a' }] });
  const { edit } = await cluster('v1.14.1', [old]);

  expect((await planOf(await edit([nfs('a')]))).ids).toEqual([]);
  expect(await (await edit([nfs('a')], undefined, { confirmed: ['reboot:w-1'] })).apply()).toMatchObject({ exit: 0 });

  expect((await planOf(await edit([nfs('b')]))).ids).toEqual(['change-config/w-1', 'restart-service/w-1/kubelet']);
  expect(await planOf(await edit([]))).toMatchObject({ ids: [], consents: [{ action: 'reboot' }] });
});

const TAINT_FORMS = [
  { extraArgs: { 'register-with-taints': 'gpu=true:PreferNoSchedule' } },
  { extraConfig: { registerWithTaints: [{ key: 'gpu', value: 'true', effect: 'PreferNoSchedule' }] } },
];

test.each(VERSIONS.flatMap((talos) => TAINT_FORMS.map((kubelet) => ({ talos, kubelet }))))(
  "a patch's taint stays while the file has it, and goes with it: $talos $kubelet",
  async ({ talos, kubelet }) => {
    const { first, edit } = await cluster(talos, [], { patches: [machine({ kubelet })] });
    const tainted = async () =>
      (await first.kubernetesNodes()).filter(({ taints }) => taints.some(({ key }) => key === 'gpu')).length;
    expect(await tainted()).toBe(3);

    const world = await edit([], {});

    expect((await planOf(world)).ids).toEqual(['write-node/cp-1', 'write-node/w-1', 'write-node/w-2']);
    expect(await world.apply()).toMatchObject({ exit: 0 });

    expect(await tainted()).toBe(0);
    expect((await planOf(world)).steps).toEqual([]);
  },
);

test('the plan names what an edit leaves after the reboot of an upgrade', async () => {
  const { edit } = await cluster('v1.14.1', [hugeMode('never')]);
  const world = await edit([], { image: { extensions: ['nvme-cli'] } }, { confirmed: ['reboot:cp-1'] });

  expect((await planOf(world)).notices).toMatchObject([
    { node: 'w-1', message: expect.stringContaining('stays never') },
  ]);
});

test('the removal of an advised value does not advise it again', async () => {
  const { edit } = await cluster('v1.14.1', [hugeMode('always')]);

  const [notice] = (await planOf(await edit([]))).notices;

  expect([notice?.message, notice?.hint]).toEqual([expect.stringContaining('has its old value already'), undefined]);
});

test.each(VERSIONS)('a changed host entry restarts the kubelet, and a new one does not, on %s', async (talos) => {
  const entry = (address: string, name: string) => document('StaticHostConfig', { name: address, hostnames: [name] });
  const { edit } = await cluster(talos, [entry('10.0.4.202', 'nas.test')]);

  const added = await edit([entry('10.0.4.202', 'nas.test'), entry('10.0.4.203', 'git.test')]);
  expect(await planOf(added)).toMatchObject({ ids: ['change-config/w-1'], notices: [] });

  const moved = await edit([entry('10.0.4.201', 'nas.test')]);
  expect((await planOf(moved)).ids).toEqual(['change-config/w-1', 'restart-service/w-1/kubelet']);
  expect(await moved.apply()).toMatchObject({ exit: 0 });
  expect((await planOf(moved)).steps).toEqual([]);
});

test('containerd may keep its trusted CAs until a reboot', async () => {
  const { first, edit } = await cluster('v1.14.1', []);
  const certificates = Buffer.from(first.bundle.certs.os.crt, 'base64').toString();

  const world = await edit([document('TrustedRootsConfig', { name: 'private', certificates })]);
  expect((await planOf(world)).notices).toMatchObject([{ message: expect.stringContaining('trusted CAs') }]);
  expect(await world.apply()).toMatchObject({ exit: 0 });

  expect(await stayingIn(world)).toEqual([expect.stringContaining('containerd may keep its old trusted CAs')]);
});

test('Cilium comes up beside a setting that has only the old form', async () => {
  const mount = { destination: '/var/mnt/data', type: 'bind', source: '/var/mnt/data', options: ['bind', 'rw'] };
  const file = parse(fileOf({ controlPlanes: 1, talos: VERSIONS[0] ?? '', cni: 'cilium' }));
  const world = await operatorWorld(stringify({ ...file, patches: [machine({ kubelet: { extraMounts: [mount] } })] }));

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
});

test('withdrawn access to the Talos API is said to last, and granted access is not', async () => {
  const access = { enabled: true, allowedRoles: ['os:reader'], allowedKubernetesNamespaces: ['backup'] };
  const file = parse(fileOf({ controlPlanes: 1, workers: 0, talos: 'v1.13.9' }));
  const withPatches = (...patches: object[]) =>
    stringify({ ...file, nodes: { 'cp-1': { ...file.nodes['cp-1'], patches } } });
  const first = await operatorWorld(withPatches());
  await first.apply();
  const confirmed = ['sync:manifests'];

  const granted = await operatorWorld(withPatches(machine({ features: { kubernetesTalosAPIAccess: access } })), {
    inside: first,
    confirmed,
  });
  expect((await planOf(granted)).notices).toEqual([]);
  expect(await granted.apply()).toMatchObject({ exit: 0 });

  const withdrawn = await operatorWorld(withPatches(), { inside: granted, confirmed });
  expect((await planOf(withdrawn)).notices).toMatchObject([{ hint: expect.stringContaining('rotate talos-ca') }]);
});

test('an edit of a static pod is not done before the kubelet can have acted on it', async () => {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'helper', namespace: 'kube-system' } };
  const { edit } = await cluster('v1.13.9', []);
  const world = await edit([machine({ pods: [{ ...pod, spec: { containers: [{ name: 'a', image: 'pause' }] } }] })]);

  expect(await world.apply()).toMatchObject({ exit: 0 });

  const done = world.events.find((event) => event.kind === 'step-done' && event.step === 'change-config/w-1');
  expect(done).toMatchObject({ tookMs: expect.toSatisfy((ms: number) => ms >= 40_000) });
});
