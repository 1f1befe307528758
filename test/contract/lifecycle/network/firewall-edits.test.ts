/** A run stops for a port that it would close, and for no port that is closed already. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { mergeAcrossNodes } from '../../../../src/app/views/merged-findings.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

const BLOCK = '{ apiVersion: v1alpha1, kind: NetworkDefaultActionConfig, ingress: block }';
const NODES = '10.0.4.0/24';
const NODES_AND_PODS = '10.0.0.0/8';
const open = (name: string, ports: string, protocol = 'tcp', subnet = NODES_AND_PODS): string =>
  `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: ${name}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ subnet: ${subnet} }] }`;
const TALOS = open('talos', '50000-50001, 6443');
const VXLAN = open('vxlan', '4789', 'udp');
const KUBELET = open('kubelet', '10250');
const ACCEPT = 'accept: [{ rule: firewall-closes-port, reason: no logs }]\n';
const file = (patches: readonly string[], nodes = ''): string => `${FILE}${nodes}patches: [${patches.join(', ')}]\n`;

const WITHOUT_KUBELET = [BLOCK, TALOS, VXLAN];
const broken = once(() => broughtUp(file(WITHOUT_KUBELET) + ACCEPT));

/** The ports for which the plan is stopped. */
async function stoppedFor(world: OperatorWorld): Promise<readonly string[]> {
  const { findings, steps } = (await world.plan()).plan;
  const ports = findings.flatMap(({ stops, message }) => (stops ? (/port (\d+)/.exec(message)?.[1] ?? message) : []));
  expect(steps.length === 0).toBe(ports.length > 0);
  return [...new Set(ports)];
}

test('an edit that closes the tunnel is sent to no node, and one warning names them all', async () => {
  const world = await edited(file([BLOCK, TALOS, KUBELET]), { confirmed: ['interrupt:cp-1'] });

  const result = await world.apply();

  expect(result).toMatchObject({ exit: 4, outcomes: [], hint: expect.stringContaining('rule: firewall-closes-port') });
  expect(mergeAcrossNodes(result.plan?.findings ?? []).map(({ message }) => message)).toEqual([
    expect.stringMatching(/^the firewall of `cp-1`, `w-1` closes UDP port 4789 for all other nodes: [^(]*$/),
  ]);
});

const SOUND = [...WITHOUT_KUBELET, KUBELET];
const EXPORTER = open('exporter', '9100');
const guarded = once(() => broughtUp(file([...SOUND, EXPORTER])));

test.each([
  ['a further rule', [EXPORTER, open('web', '80')], false],
  ['a further port', [open('exporter', '9100, 9200')], false],
  ['more sources', [open('exporter', '9100', 'tcp', '0.0.0.0/0')], false],
  ['another port', [open('exporter', '9200')], true],
  ['fewer sources', [open('exporter', '9100', 'tcp', NODES)], true],
  ['a removed rule', [], true],
  ['a further rule beside a removed one', [open('web', '80')], true],
])('the only control plane needs a consent only for what may close a port: %s', async (_, rules, needsConsent) => {
  const world = await edited(file([...SOUND, ...rules]), {}, guarded);

  const { exit, plan } = await world.apply();

  expect([exit, plan?.differences.flatMap(({ confirm = [] }) => confirm)]).toEqual(
    needsConsent ? [2, ['interrupt:cp-1']] : [0, []],
  );
});

test('a new rule needs that consent while the default is to accept, since it closes its port to others', async () => {
  expect(await (await edited(file([EXPORTER]))).apply()).toMatchObject({ exit: 2 });
});

test.each<[string, string, readonly string[]]>([
  ['a sound firewall', file([...WITHOUT_KUBELET, KUBELET]), []],
  ['a closed port', file(WITHOUT_KUBELET), ['10250']],
  ['a closed port that the file accepts', file(WITHOUT_KUBELET) + ACCEPT, []],
])('%s, for a running cluster and for a new one', async (_, text, ports) => {
  expect(await stoppedFor(await edited(text))).toEqual(ports);
  const blank = await operatorWorld(text);
  await blank.clock.advance(120_000);
  expect(await stoppedFor(blank)).toEqual(ports);
});

test.each<[string, string, readonly string[]]>([
  ['another setting', `${file(WITHOUT_KUBELET)}labels: { a: b }`, []],
  ['another rule', file([...WITHOUT_KUBELET, open('web', '443')]), []],
  ['another node', file(WITHOUT_KUBELET, line('w-2', 22)), []],
  ['another closed port', file([BLOCK, TALOS]), ['4789']],
])('a cluster that has closed a port already gets %s', async (_, text, ports) => {
  expect(await stoppedFor(await edited(text, {}, broken))).toEqual(ports);
});

test('a rule that was added by hand keeps its port open, until the run prunes it', async () => {
  const world = await edited(file(WITHOUT_KUBELET));
  const config = `${await activeText(world, 'w-1')}---\n${KUBELET}\n`;
  await world.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

  expect(await stoppedFor(world)).toEqual([]);
  expect(await stoppedFor(await operatorWorld(file(WITHOUT_KUBELET), { inside: world, prunes: true }))).toEqual([
    '10250',
  ]);
});

/** The file does not tell the address of cp-1, so only the trial can show that a rule leaves it out. */
const withDhcp = (patches: readonly string[]): string => file(patches).replace('address: 10.0.4.11', 'address: dhcp');
const CONSENT = { confirmed: ['interrupt:cp-1'] };
const WRONG_SOURCE = open('kubelet', '10250', 'tcp', '10.0.5.0/24');
const dhcp = once(() => broughtUp(withDhcp([])));
const closedBefore = once(() => broughtUp(withDhcp([WRONG_SOURCE])));

test('a firewall that cuts the control plane off from a kubelet is taken back at once', async () => {
  const world = await edited(withDhcp([WRONG_SOURCE]), CONSENT, dhcp);

  expect(await world.apply()).toMatchObject({
    exit: 3,
    message: 'the new firewall of w-1 was not kept: cp-1 cannot reach its kubelet (TCP port 10250)',
  });
  expect(await activeText(world, 'w-1')).not.toContain('NetworkRuleConfig');
});

test.each([
  ['a sound firewall', file([...WITHOUT_KUBELET, KUBELET]), undefined],
  ['a closed port that the file accepts', file(WITHOUT_KUBELET) + ACCEPT, undefined],
  ['a rule beside a port that was closed before', withDhcp([WRONG_SOURCE, open('web', '443')]), closedBefore],
])('%s is kept', async (_, text, start) => {
  const world = await edited(text, CONSENT, start);

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(world, 'w-1')).toContain('NetworkRuleConfig');
});

test.each([
  [NODES, true],
  ['10.0.4.11/32', false],
])('with port 50001 open for %s, a worker that boots gets its certificate: %s', async (subnet, isSigned) => {
  const world = await edited(FILE);
  const config = `${await activeText(world, 'cp-1')}---\n${open('trustd', '50001', 'tcp', subnet)}\n`;
  await world.ask('cp-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));

  world.simulation.power('w-1', 'off');
  world.simulation.power('w-1', 'on');
  await world.clock.advance(180_000);

  expect(world.simulation.view('w-1').run?.apiCertificate !== undefined).toBe(isSigned);
});

const WITHOUT_PODS = [...WITHOUT_KUBELET, open('kubelet', '10250', 'tcp', NODES)];
const METRICS = 'features: { metrics-server: { install: true } }\n';

test('a firewall without the pods stops a run only if it is new and Ichor installs metrics-server', async () => {
  expect(await stoppedFor(await edited(file(WITHOUT_PODS) + METRICS))).toEqual(['10250']);

  const inside = await edited(file(WITHOUT_PODS), CONSENT);
  expect(await inside.apply()).toMatchObject({ exit: 0 });
  expect(JSON.stringify(inside.events)).toContain('firewall of w-1, its own pods cannot reach its kubelet');

  expect((await inside.plan()).plan.steps).toEqual([]);
  const later = file([...WITHOUT_PODS, open('web', '443')]) + METRICS;
  const running = await operatorWorld(later, { inside });
  expect(await stoppedFor(running)).toEqual([]);

  const rebuild = await running.using((opened) =>
    opened.preview(operations.rebuildAll(), new AbortController().signal),
  );
  expect(rebuild.plan.steps).not.toEqual([]);
  expect(rebuild.plan.findings.filter(({ stops }) => stops !== undefined)).toEqual([]);
});

/** Three control planes and a worker, with a firewall on cp-2 only. cp-3 and w-1 use DHCP. */
const mixed = (...patches: readonly string[]): string =>
  `${FILE}${line('cp-2', 12)}${line('cp-3', 13)}`
    .replaceAll(/address: 10\.0\.4\.(13|21)/g, 'address: dhcp')
    .replace('cp-2: { ', `cp-2: { patches: [${patches.join(', ')}], `);
const mixedCluster = once(() => broughtUp(mixed()));
const onlyForCp1 = (ports: string): string => open('narrow', ports, 'tcp', '10.0.4.11/32');

test('the trial calls each required port from each of its clients', async () => {
  const world = await edited(mixed(onlyForCp1('2379-2380, 6443, 10250, 50000-50001')), {}, mixedCluster);

  const { exit, message } = await world.apply();

  expect(exit, message).toBe(3);
  expect(message?.replace('the new firewall of cp-2 was not kept: ', '').split('; ').toSorted()).toEqual([
    'cp-3 cannot reach its Talos API (TCP port 50000)',
    'cp-3 cannot reach its etcd (TCP port 2379)',
    'cp-3 cannot reach its etcd (TCP port 2380)',
    'cp-3 cannot reach its kubelet (TCP port 10250)',
    'cp-3 w-1 cannot reach its API server (TCP port 6443)',
    'w-1 cannot reach its trustd (TCP port 50001)',
  ]);
  expect(await activeText(world, 'cp-2')).not.toContain('NetworkRuleConfig');
});

test.each([
  ['50000', 0],
  ['50001', 3],
])('a file that accepts closed ports leaves a DHCP node out of port %s: exit %i', async (port, exit) => {
  const world = await edited(mixed(onlyForCp1(port)) + ACCEPT, {}, mixedCluster);

  expect(await world.apply()).toMatchObject({ exit });
});

test('a port without a rule stops the run for a DHCP worker, unless it is closed already', async () => {
  const rules = [BLOCK, VXLAN, open('talos', '2379-2380, 6443, 10250, 50000')];
  const inside = await edited(mixed(...rules), {}, mixedCluster);
  expect(await stoppedFor(inside)).toEqual(['50001']);

  const config = `${await activeText(inside, 'cp-2')}${rules.map((rule) => `---\n${rule}\n`).join('')}`;
  await inside.ask('cp-2', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  const later = await operatorWorld(mixed(...rules, open('web', '443')), { inside });

  expect(await later.apply()).toMatchObject({ exit: 0 });
  expect(await activeText(later, 'cp-2')).toContain('name: web');
});
