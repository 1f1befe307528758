/** A change is done when the components report it, and one that breaks the first node never reaches the second. */
import { expect, test } from 'vitest';
import { apiServerAt } from '../../../../src/sim/transports/reach.ts';
import { broughtUp, edited, FILE, patched } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { PLANES, THREE_PLANES, threePlanes, withPatch } from '../../../support/three-planes.ts';
import { withoutReverts } from '../../../support/without-reverts.ts';

function evidence({ events }: OperatorWorld, step: string): string | undefined {
  return events.flatMap((event) => (event.kind === 'step-done' && event.step === step ? event.evidence : []))[0];
}

/** The longest time without an API server at the VIP, and the fewest control planes that served. */
function watchApi({ simulation, clock }: OperatorWorld) {
  const seen = { longestGapMs: 0, fewest: 3 };
  let since: number | undefined;
  simulation.onChange(() => {
    const isUp = apiServerAt(simulation, '10.0.4.100', 6443) !== undefined;
    seen.longestGapMs = Math.max(seen.longestGapMs, clock.now() - (since ?? clock.now()));
    since = isUp ? undefined : (since ?? clock.now());
    const serving = [11, 12, 13].filter((host) => apiServerAt(simulation, `10.0.4.${host}`, 6443) !== undefined);
    seen.fewest = Math.min(seen.fewest, serving.length);
  });

  return seen;
}

test.each([
  ['a Kubernetes upgrade', THREE_PLANES.replace('v1.35.4', 'v1.36.3')],
  ['an argument of the API server', withPatch('{ cluster: { apiServer: { extraArgs: { event-ttl: 2h } } } }')],
  ['an argument of the scheduler', withPatch('{ cluster: { scheduler: { extraArgs: { v: "2" } } } }')],
])('%s restarts one API server at a time, and never the one that has the VIP', async (_, text) => {
  const run = await threePlanes(text);
  const api = watchApi(run);

  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(api.fewest).toBe(2);
  expect(api.longestGapMs).toBeLessThan(2_000);
});

test('an API server that runs and does not answer keeps its argument from the other control planes, in every run', async () => {
  const run = await threePlanes(
    withoutReverts(withPatch('{ cluster: { apiServer: { extraArgs: { bind-address: 127.0.0.1 } } } }')),
  );

  const results = [await run.apply(), await run.apply()];

  expect(results).toMatchObject([
    { exit: 3, message: expect.stringContaining('it is running but not ready') },
    { exit: 3 },
  ]);

  const configs = [];
  for (const name of PLANES) configs.push(await activeText(run, name));
  expect(configs.filter((text) => text.includes('bind-address'))).toHaveLength(1);
});

test('the plan names the gap of an endpoint that cannot move', async () => {
  const run = await edited(patched('{ cluster: { scheduler: { extraArgs: { v: "2" } } } }'));

  expect((await run.plan()).plan.findings).toContainEqual(expect.objectContaining({ rule: 'endpoint-gap' }));
});

test.each([
  [
    '{ machine: { kubelet: { extraConfig: { readOnlyPort: 0, maxPods: 200 } } } }',
    /^in effect: .*; kubelet restarted$/,
  ],
  ['{ machine: { nodeLabels: { tier: gold } } }', /^in effect: machine.nodeLabels.tier = gold$/],
  ['{ machine: { network: { extraHostEntries: [{ ip: 10.0.4.9, aliases: [nas] }] } } }', /^applied, with no report/],
])('%s is reported as it was seen', async (patch, text) => {
  const run = await edited(patched(patch));

  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(evidence(run, 'change-config/w-1')).toMatch(text);
});

test('a label that does not reach the Node is a failure', async () => {
  const labels = '{ machine: { nodeLabels: { tier: gold, node-role.kubernetes.io/worker: "" } } }';
  const run = await edited(FILE.replace('S21 } }', `S21 } }, patches: [${labels}]`));

  expect(await run.apply()).toMatchObject({ exit: 3, message: expect.stringContaining('label tier') });
});

test('time servers that the first node cannot reach are sent to none', async () => {
  const run = await edited(patched('{ machine: { time: { servers: [10.0.4.5] } } }'));
  run.simulation.fault('cp-1', { kind: 'time-server-silent', server: '10.0.4.5' });

  expect(await run.apply()).toMatchObject({
    exit: 3,
    message: expect.stringContaining('cannot reach any of its new time servers'),
  });
  expect(run.applyModes).toEqual([]);
});

test('the service of an extension, which has no health check, takes a changed config', async () => {
  const text = (routes: string) => `${FILE}features: { tailscale: { authKey: { env: KEY }, routes: [${routes}] } }\n`;
  const before = await operatorWorld(text('10.0.4.0/24'));
  expect(await before.apply()).toMatchObject({ exit: 0 });

  const result = await (await operatorWorld(text('10.0.5.0/24'), { inside: before })).apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
});

test('a Kubernetes upgrade without kube-proxy ends with nothing to do', async () => {
  const text = FILE.replace('[1.1.1.1] }', '[1.1.1.1], cni: cilium, kubeProxy: false }');
  const saved = await broughtUp(text);
  const run = await edited(text.replace('v1.33.6', 'v1.34.1'), {}, async () => saved);

  const result = await run.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
});
