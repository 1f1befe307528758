/** `status` and `doctor` with a talosconfig alone, on clusters that other tools have made. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { foreignSetup, type ForeignSetup } from '../../support/foreign-cluster.ts';
import { open, PASSWORD, plainSetup, PLANES, READS, WORKER } from '../../support/talosconfig-folder.ts';

const PLAIN = plainSetup('v1.13.9');
const NO_DISCOVERY = plainSetup('v1.13.9', ['cluster: { discovery: { enabled: false } }']);
const withKubeletArgument = (argument: string) => (text: string) =>
  text.replace(/^( +)kubelet:\n/m, `$&$1$1extraArgs: { ${argument} }\n`);

test.each<readonly [string, ForeignSetup]>([
  ...['0-terraform', '1-talosctl', '2-meta', '4-matchbox'].map((name) => [name, foreignSetup(name)] as const),
  ...['v1.11.6', 'v1.13.9', 'v1.14.1'].map((talos) => [`talosctl ${talos}`, plainSetup(talos)] as const),
  [
    'a cluster without the secrets of discovery',
    plainSetup('v1.14.1', [
      '{ apiVersion: v1alpha1, kind: DiscoveryServiceConfig, name: default, $patch: delete }',
      '{ apiVersion: v1alpha1, kind: DiscoveryIdentityConfig, $patch: delete }',
    ]),
  ],
])('%s is healthy, and no file is written', async (_, setup) => {
  const { ask, folder } = await open(setup);

  const doctor = await ask('doctor');
  const status = await ask('status');

  const count = setup.machines.length;
  expect(doctor.text).toContain(`no problem found on ${count} node`);
  expect(doctor.text).toContain('`ichor doctor --probe --talosconfig talosconfig`');
  expect(status.text).toContain(`healthy, ${count} of ${count} node`);
  expect(doctor.text + status.text).not.toMatch(/ichor import|cannot be imported/);
  expect([doctor.code, status.code]).toEqual([0, 0]);
  expect(readdirSync(folder, { recursive: true })).toEqual(['talosconfig']);
});

test.each([
  ['the first endpoint', PLAIN, ['m1'], /✗ talos-\S+: The node is unreachable/],
  ['a worker that only Kubernetes knows', NO_DISCOVERY, ['m4'], /✗ talos-\S+: The node is unreachable/],
  ['two control planes', PLAIN, ['m1', 'm2'], /etcd has no quorum: 1 more control plane must return/],
  [
    'two control planes, without discovery',
    NO_DISCOVERY,
    ['m2', 'm3'],
    /no quorum[^]*✗ 10.0.7.12, 10.0.7.13: The node is unreachable/,
  ],
] as const)('the death of %s is a fault, and the way to import is said once', async (_, setup, dead, said) => {
  const { ask, simulation, wait } = await open(setup);
  for (const name of dead) simulation.power(name, 'off');
  await wait(120_000);

  const doctor = await ask('doctor');
  const status = await ask('status');

  expect(doctor.text).toMatch(said);
  expect(status.text).toContain('[node-down]');
  expect([doctor.code, status.code]).toEqual([3, 3]);
  for (const { text } of [doctor, status])
    expect(text.match(/ichor import cluster .*--skip-unreachable/g)).toHaveLength(1);
});

test.each([PLAIN, NO_DISCOVERY])(
  'after an import without a quorum, a restore asks to give up the control planes that the file lacks %#',
  async (setup) => {
    const { ask, run, simulation, wait } = await open(setup);
    for (const name of ['m1', 'm3']) simulation.power(name, 'off');
    await wait(120_000);
    expect((await ask('import cluster --own-key --skip-unreachable')).text).toMatch(/10\.0\.7\.11[^]*10\.0\.7\.13/);

    const [backup] = /\S+\.tar\S*\.age/.exec((await run('backup')).text) ?? [];

    const restored = await run(`restore ${backup} --yes`);

    expect(restored.text).toMatch(/forget:member\/talos-\S+,forget:member\/talos-/);
    expect(restored.code).toBe(4);
    expect([...simulation.faults.calls.keys()].filter((call) => call.endsWith(' Reset'))).toEqual([]);
  },
);

test('a recovery asks the same, and if those control planes return, their reset names the talosconfig', async () => {
  const { ask, run, simulation, wait } = await open(PLAIN);
  for (const name of ['m1', 'm3']) simulation.power(name, 'off');
  await wait(120_000);
  await ask('import cluster --own-key --skip-unreachable');

  const refused = await run('recover --snapshot saved.db --yes');
  const [, consents] = /hint: .*`--confirm (\S+)`/.exec(refused.text) ?? [];
  expect([refused.code, consents?.match(/forget:member/g)?.length], refused.text).toEqual([4, 2]);

  const recovered = await run(`recover --snapshot saved.db --yes --confirm ${consents}`);
  expect(recovered.code, recovered.text).toBe(0);

  for (const name of ['m1', 'm3']) simulation.power(name, 'on');
  await wait(300_000);
  const resets = (await ask('doctor')).text.match(/`talosctl [^`]* reset [^`]*`/g) ?? [];
  expect(resets).not.toEqual([]);
  for (const command of resets) expect(command).toMatch(/--reboot --talosconfig talosconfig`$/);
});

test('a silent address that only the talosconfig has is no fault, and is named', async () => {
  const { ask, write, contextOf } = await open(PLAIN);
  write({ own: await contextOf({ endpoints: ['10.0.7.99', ...PLANES], nodes: [WORKER] }) });

  const { code, text } = await ask('doctor');

  expect(text).toMatch(/no problem found on 4 nodes[^]*Not examined:\n {2}10.0.7.99, which only the talosconfig lists/);
  expect(code).toBe(0);
});

test('nodes that only the endpoint reaches are examined through it', async () => {
  const hidden = new Set([...PLANES, WORKER]);
  const route = (host: string): string =>
    host === 'talos.example' ? (PLANES[0] ?? '') : hidden.has(host) ? '10.9.9.9' : host;
  const setup = plainSetup('v1.13.9');
  const { ask, write, contextOf, simulation, wait } = await open(
    { ...setup, endpoint: 'https://talos.example:6443' },
    { route },
  );
  write({ own: await contextOf({ endpoints: ['talos.example'] }) });

  expect((await ask('doctor')).text).toMatch(/no problem found on 4 nodes[^]*the individual API servers/);
  simulation.power('m4', 'off');
  await wait(120_000);
  expect((await ask('doctor')).text).toMatch(/: 1 problem\n.*No backup found.*\n\n✗ talos-[^,\n]+\[node-down\]/);
});

test('the advice names the setting on its node, and no secret is printed or reported', async () => {
  const { ask, edit, wait, folder, bundle } = await open(PLAIN);
  // The kubelet quotes the value in its error.
  await edit('m4', withKubeletArgument(`max-pods: ${PASSWORD}`));
  await wait(120_000);

  const doctor = await ask('doctor --report report.json');
  const others = await Promise.all(['status --evidence', 'status -o json', 'doctor -o json'].map(ask));

  expect(doctor.text).toMatch(
    /Fix: The machine config of talos-\S+ has `machine.kubelet.extraArgs.max-pods`.*`talosctl --talosconfig talosconfig -n 10.0.7.21 edit machineconfig`/,
  );
  expect(doctor.text).toContain('<redacted>');
  expect(doctor.text).not.toContain('ichor import');

  const all = [doctor, ...others].map(({ text }) => text).join() + readFileSync(join(folder, 'report.json'), 'utf8');
  expect([PASSWORD, ...secretValuesOf(bundle)].filter((secret) => all.includes(secret))).toEqual([]);
  expect(readdirSync(folder, { recursive: true })).toEqual(['report.json', 'talosconfig']);
});

test('both commands only read, unless the probe is asked for', async () => {
  const { ask, simulation, sent } = await open(PLAIN);
  const writes = () => sent.filter((request) => !/^GET |subjectaccessreviews$|dryRun=All/.test(request));

  await ask('doctor');
  await ask('status --verbose');

  expect(writes()).toEqual([]);
  const calls = new Set([...simulation.faults.calls.keys()].map((key) => key.replace(/.*[ /]/, '')));
  expect([...calls].filter((call) => !READS.test(call))).toEqual([]);
  expect((await ask('doctor --probe')).text).toContain('no problem found');
  expect(writes()).not.toEqual([]);
});

test('a changed address of a control plane is named first', async () => {
  const { ask, edit, wait } = await open(PLAIN);
  const link =
    '{ apiVersion: v1alpha1, kind: LinkConfig, name: eth0, addresses: [{ address: 10.0.7.57/24 }], routes: [{ gateway: 10.0.7.1 }] }';
  await edit('m3', (text) => `${text}---\n${link}\n`);
  await wait(45_000);

  expect((await ask('doctor')).text).toMatch(/\n\n✗ .*\[address-changed\][^]*10.0.7.57, and etcd still has 10.0.7.13/);
});

test('what cannot be imported is not examined, and the rest is', async () => {
  // Talos takes an endpoint with a path, and a cluster file does not.
  const { ask, simulation, wait } = await open({ ...PLAIN, endpoint: `${PLAIN.endpoint}/k8s` });

  expect((await ask('doctor')).text).toMatch(/no problem found on 4 nodes[^]*Not examined:\n.*cannot be imported/);
  simulation.power('m4', 'off');
  await wait(120_000);
  expect((await ask('status')).text).toMatch(/\[node-down\][^]*Not examined:\n.*cannot be imported/);
});

test.each([
  ['try', 'config-in-try-mode'],
  ['staged', 'config-staged'],
] as const)('a config in the mode %s is a warning', async (mode, rule) => {
  const { ask, edit } = await open(PLAIN);
  await edit('m1', withKubeletArgument('v: "2"'), mode);

  const { code, text } = await ask('doctor');

  expect(text).toMatch(new RegExp(`: 1 warning\n.*No backup found.*\n\n! .*\\[${rule}\\]`));
  expect(text).not.toMatch(/ichor apply|the cluster file/);
  expect(code).toBe(0);
});

test('a changed hostname is named, with the Node that it has left', async () => {
  const { ask, edit, wait } = await open(PLAIN);
  await edit('m4', (text) => text.replace('auto: stable', 'hostname: renamed'));
  await wait(360_000);

  expect((await ask('doctor')).text).toMatch(
    /: 1 problem.*\n.*No backup found.*\n\n✗ renamed: .*\[hostname-changed\][^]*`kubectl delete node talos-\S+`/,
  );
});

test('the given talosconfig is the one whose expiry is reported', async () => {
  const { ask, write, contextOf } = await open(PLAIN);
  write({ own: await contextOf({ now: new Date(Date.now() - 360 * 86_400_000) }) });

  expect((await ask('doctor')).text).toMatch(/: 1 warning[^]*\[talosconfig-expires\][^]*talosctl config new/);
});

test('a talosconfig that gives no access gets an error that says why', async () => {
  const { ask, run, write, contextOf, simulation } = await open(PLAIN);
  const omni = { endpoints: ['https://acme.omni.example'], auth: { siderov1: { identity: 'a@example.com' } } };
  const own = await contextOf();
  const failure = async (contexts: object, flags = ''): Promise<string> => {
    write(contexts);
    const { code, text } = await ask(`doctor${flags}`);
    return `${code} ${text}`;
  };

  const expired = await contextOf({ now: new Date(Date.now() - 3 * 86_400_000), ttlMs: 86_400_000 });
  expect(await failure({ own: expired })).toMatch(
    /^[1-5] error: the certificate of this talosconfig expired on \d{4}-/,
  );

  for (const role of ['os:reader', 'os:operator'])
    expect(await failure({ own: await contextOf({ roles: [role] }) })).toMatch(/^4 error: .* not allowed[^]*os:admin/);
  expect(await failure({ own: omni, other: own })).toMatch(/^1 error: [^]*Omni[^]*--context: other/);
  expect(await failure({ own: omni, other: own }, ' --context other')).toMatch(/^0 .*no problem/);
  expect(await failure({ own: { ...own, endpoints: [] } })).toMatch(/^1 error: .*no endpoints[^]*--endpoints/);
  expect(await failure({ own: { ...own, endpoints: [] } }, ` --endpoints ${WORKER}`)).toMatch(
    /^0 .*no problem found on 4/,
  );
  expect(await failure({ own }, ' --file cluster.yaml')).toMatch(
    /^1 error: --talosconfig cannot be combined with the cluster file/,
  );

  for (const command of ['doctor', 'status'])
    expect((await run(command)).text).toMatch(/no cluster file[^]*--talosconfig FILE/);

  for (const name of ['m1', 'm2', 'm3']) simulation.power(name, 'off');
  expect(await failure({ own })).toMatch(/^5 error: no endpoint is reachable/);
  expect(await failure({ own: { ...own, nodes: [WORKER] } })).toMatch(
    /^5 error: workers are reachable, but no control plane/,
  );
});

test("nodes that share a Service's address, as with IPVS, are told apart", async () => {
  const shared =
    'machine: { network: { interfaces: [{ interface: kube-ipvs0, dummy: true, addresses: [10.96.0.1/32, 192.0.2.7/32] }] } }';
  const { ask } = await open(plainSetup('v1.13.9', [shared]));

  const { code, text } = await ask('status');

  expect(text).toContain('4 of 4 nodes ready');
  expect(code).toBe(0);
});
