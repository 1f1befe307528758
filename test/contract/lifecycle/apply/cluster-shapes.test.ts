/** Files that `check` accepts also come up on simulated machines, and then have an empty plan. */
import { expect, test } from 'vitest';
import { document, variedFile } from '../../../support/checked.ts';
import { IPV6_ONLY } from '../../../support/error-rules/network.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

/** The command line derives these addresses from the MACs. */
const AUTOCONFIGURED = ['fd00::223:24ff:fe00:1', 'fd00::223:24ff:fe00:11'];

async function converge(world: OperatorWorld): Promise<OperatorWorld> {
  const { exit, message } = await world.apply();
  expect(exit, message).toBe(0);
  expect(await world.plan()).toMatchObject({ plan: { steps: [], differences: [] } });
  return world;
}

test.each([
  IPV6_ONLY,

  'w: null, endpoint: "https://k8s.example"',
  'w: null, network: { subnet: 10.0.4.1/24 }',
  `w: null, patches: [${document('HostnameConfig', 'hostname: cp.example')}]`,
  `w: null, patches: [${document('HostnameConfig', 'hostname: CP')}]`,
  `cp: { hostname: unmanaged, patches: [${document('HostnameConfig', 'auto: "off", hostname: other')}] }`,
])('a cluster with %s comes up', async (variation) => {
  const world = await converge(
    await operatorWorld(variedFile(variation), { hints: variation === IPV6_ONLY ? AUTOCONFIGURED : [] }),
  );

  expect(world.births()).toBe(1);
});

test.each(['v1.13.9', 'v1.13.9-2'])('a build that reports v1.13.9-2 is the %s of the file', async (talos) => {
  const installer = 'registry.example/pi:v1.13.9-2';
  const file = variedFile(`w: null, talos: ${talos}, image: { installer: "${installer}" }`);

  const world = await converge(await operatorWorld(file, { contents: new Map([[installer, { talos: 'v1.13.9-2' }]]) }));

  expect(await world.ask('cp', (session) => session.version())).toMatchObject({ tag: 'v1.13.9-2' });
});

test('the plan warns when a board would lose its overlay', async () => {
  const inside = await converge(await operatorWorld(variedFile('w: { hardware: [rpi_generic] }')));
  const rulesOf = async (variation: string): Promise<readonly string[]> => {
    const { plan } = await (await operatorWorld(variedFile(variation), { inside })).plan();
    return [...plan.findings.map(({ rule }) => rule), ...plan.steps.map(({ kind }) => kind)];
  };

  const dropped = await rulesOf('w: { image: { arch: arm64 } }');
  const tuned = await rulesOf(
    'w: { image: { overlay: { name: rpi_generic, image: siderolabs/sbc-raspberrypi, options: { configTxtAppend: a=b } } } }',
  );

  expect(dropped).toContain('overlay-changes');
  expect(tuned).toContain('upgrade');
  expect(tuned).not.toContain('overlay-changes');
});

test.each(['v1.13.9', 'v1.14.1'])('a running control plane of %s is opened to load balancers', async (talos) => {
  const label = 'node.kubernetes.io/exclude-from-external-load-balancers';
  const alone = `w: null, scheduling: true, talos: ${talos}`;
  const inside = await converge(await operatorWorld(variedFile(alone)));
  expect((await inside.kubernetesNodes())[0]?.labels).toHaveProperty([label]);

  await converge(await operatorWorld(variedFile(alone, `labels: { ${label}: null }`), { inside }));

  expect((await inside.kubernetesNodes())[0]?.labels).not.toHaveProperty([label]);
});

test.each([
  ['10.0.4.0/24', []],
  ['192.0.2.0/24', ['kubespan-peer-missing']],
])('status judges KubeSpan peers whose endpoints are limited to %s', async (subnet, rules) => {
  const patch = document('KubeSpanConfig', `enabled: true, filters: { endpoints: [${subnet}] }`);
  const world = await converge(await operatorWorld(variedFile(`patches: [${patch}]`)));
  await world.clock.advance(30 * 60_000);

  const { causes } = await world.status();

  expect(causes.map(({ rule }) => rule).filter((rule) => rule.startsWith('kubespan'))).toEqual(rules);
});
