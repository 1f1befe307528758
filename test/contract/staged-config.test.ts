/** A config that a killed run has stored for the next boot of a node, while the file is another one since. */
import { expect, test } from 'vitest';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../support/example-world.ts';

function world(patches: string, options: WorldOptions = {}, worker = '10.0.4.111'): Promise<OperatorWorld> {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: ${worker}, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
patches: ${patches}
`;
  return operatorWorld({ text }, options);
}

async function killed(): Promise<OperatorWorld> {
  const before = await world('[]');
  await before.apply();
  const run = await world('[{ machine: { env: { GODEBUG: x } } }]', { inside: before, confirmed: ['w-1'] });
  const stop = new AbortController();
  const off = before.simulation.onChange(() => {
    const { run } = before.simulation.view('w-1');
    if (run?.stored !== undefined && run.stored !== run.config?.text) stop.abort();
  });
  await run.apply(stop.signal);
  off();
  return before;
}

// @proves S4-28
test('the next run takes it back before any reboot could bring it; what somebody else has staged is named', async () => {
  const before = await killed();
  const after = await world('[]', { inside: before });
  const { plan } = await after.plan();
  const result = await after.apply();
  const running = await activeText(after, 'w-1');
  const config = running.replace('    kubelet:\n', '    env:\n        HTTP_PROXY: http://10.0.4.9\n    kubelet:\n');
  await after.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'staged' }));
  const foreign = await after.plan();

  expect(plan.steps).toMatchObject([
    { id: 'unstage-config/w-1', args: { changes: [expect.stringMatching(/GODEBUG/)] } },
  ]);
  expect(result.exit, result.message).toBe(0);
  expect(foreign.plan.steps).toEqual([]);
  expect(foreign.plan.findings).toMatchObject([
    { severity: 'warning', rule: 'stored-config', message: expect.stringContaining('machine.env') },
  ]);
});

// @proves S4-28
test('the next run leaves the node out because of an error, and a reboot brings it: it is still known to come from the file', async () => {
  const before = await killed();
  const wrong = await world('[]', { inside: before }, '10.0.4.112');
  const refused = await wrong.apply();
  await wrong.ask('w-1', (session) => session.reboot({}));
  await wrong.clock.advance(5 * 60_000);
  const booted = await activeText(before, 'w-1');

  const after = await world('[]', { inside: before, confirmed: ['w-1'] });
  const result = await after.apply();

  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('the file says 10.0.4.112') });
  expect(booted).toContain('GODEBUG');
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(after, 'w-1')).not.toContain('GODEBUG');
});

// @proves S4-28
test.each([
  ['a live change', 'env: { GODEBUG: x }, sysctls: { vm.max_map_count: "262144" }', 'vm.max_map_count'],
  ['another change for the reboot', 'env: { GODEBUG: x, no_proxy: nas }', 'no_proxy'],
])('the file still wants it, and %s too: the next run makes both', async (_, settings, word) => {
  const after = await world(`[{ machine: { ${settings} } }]`, { inside: await killed(), confirmed: ['cp-1', 'w-1'] });

  const result = await after.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(await activeText(after, 'w-1')).toContain('GODEBUG');
  expect(await activeText(after, 'w-1')).toContain(word);
});

// @proves S4-28
test('the file is the same: the next run only reboots', async () => {
  const after = await world('[{ machine: { env: { GODEBUG: x } } }]', { inside: await killed(), confirmed: ['w-1'] });

  expect((await after.plan()).plan.steps).toMatchObject([{ id: 'reboot-for-config/w-1' }]);
});

test.each([{ verb: 'shutdown', node: 'w-1', force: false }, { verb: 'shutdown-all' }] as const)(
  '$verb takes it back first: the next start would bring it',
  async (work) => {
    const after = await world('[]', { inside: await killed() });

    const result = await after.work(work);
    await after.clock.advance(120_000);
    for (const name of ['cp-1', 'w-1']) after.simulation.power(name, 'on');
    await after.clock.advance(600_000);

    expect(result.exit, result.message).toBe(0);
    expect(await activeText(after, 'w-1')).not.toContain('GODEBUG');
  },
);
