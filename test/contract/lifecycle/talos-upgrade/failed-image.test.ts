/** With `limits.onFailure: revert`, a node that fails with a new image boots its former one. */
import { expect, test } from 'vitest';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const MINUTE = 60_000;
const HANGS = 'extensions: [qemu-guest-agent]';

function file({ image = '', talos = 'v1.13.9', planes = [1] } = {}): string {
  const nodes = planes.map(
    (n) =>
      `  cp-${n}: { role: controlplane, address: 10.0.4.10${n}, mac: "00:23:24:00:01:0${n}", install: { disk: nvme } }`,
  );

  return `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
scheduling: true
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { ${image} }
limits: { onFailure: revert }
accept: [{ rule: extension-wrong-platform, reason: a test }]
nodes:
${nodes.join('\n')}
`;
}

async function upgrading(from: string, to: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const inside = await operatorWorld(from, options);
  expect((await inside.apply()).exit).toBe(0);

  return operatorWorld(to, { ...options, inside, confirmed: ['reboot:cp-1'] });
}

function rollbacks({ simulation }: OperatorWorld): readonly string[] {
  return [...simulation.faults.calls].flatMap(([call, count]) =>
    call.endsWith(' Rollback') ? `${call} ${count}` : [],
  );
}

test.each([
  [[1], true],
  [[1], false],
  [[1, 2, 3], true],
])(
  'a boot that never ends is rolled back once (control planes %j, systemd-boot %s)',
  async (planes, hasSystemdBoot) => {
    const options: WorldOptions = { machine: (definition) => ({ ...definition, hasSystemdBoot }) };
    const world = await upgrading(file({ planes }), file({ planes, image: HANGS }), options);
    const since = world.clock.now();

    const { exit, message } = await world.apply();

    expect(message).toMatch(
      /^cp-1: the boot does not finish: ext-qemu-guest-agent waits.*The change was reverted on cp-1 by rolling back the Talos image$/,
    );
    expect([exit, rollbacks(world)]).toEqual([3, ['cp-1 Rollback 1']]);
    expect(world.clock.now() - since).toBeLessThan(15 * MINUTE);

    const former = await operatorWorld(file({ planes }), { inside: world });
    expect((await former.plan()).plan.steps).toEqual([]);
    expect((await world.plan()).plan.steps.map(({ id }) => id)).toContain('upgrade/cp-1');
  },
);

test("after Talos' own fallback, nothing is rolled back, since that would boot the failed image again", async () => {
  const world = await upgrading(file(), file({ talos: 'v1.13.10' }));
  world.simulation.fault('cp-1', { kind: 'boot-fails', talos: 'v1.13.10', message: 'no such disk' });

  const { exit, message } = await world.apply();

  expect([exit, message, rollbacks(world)]).toEqual([3, expect.stringContaining('rolled back to v1.13.9'), []]);
});

test('a rollback after which etcd would not start needs a consent that the run does not grant itself', async () => {
  const world = await upgrading(file(), file({ talos: 'v1.14.1', image: HANGS }));
  expect(JSON.stringify((await world.plan()).plan.findings)).toContain(
    'a new minor version of etcd, so you cannot roll it back',
  );

  const { exit, message, hint } = await world.apply();

  expect(message).toMatch(/The revert failed: cp-1 was not rolled back: .*etcd 3\.6 does not start/);
  expect([exit, hint, rollbacks(world)]).toEqual([3, expect.stringContaining('`ichor rollback cp-1`'), []]);
});
