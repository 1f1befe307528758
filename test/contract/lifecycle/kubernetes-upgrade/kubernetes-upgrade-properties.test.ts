/**
 * Kubernetes upgrades to a patch release or over minors, with calls that fail, runs that are killed and a worker behind a closed window: no part skips a minor or
 * gets ahead of the API servers, and the last run finishes. `npm run test:faults` tries thousands of them.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseVersion } from '../../../../src/catalog/version.ts';
import { once } from '../../../../src/base/once.ts';
import { componentImage } from '../../../../src/sim/machine/component-config.ts';
import { versionOfImage } from '../../../../src/sim/machine/start-problem.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { assertSchedules } from '../../../support/fault-schedules.ts';
import { interruptions, runInterrupted } from '../../../support/interrupted-run.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const NODES = ['cp-1', 'cp-2', 'w-1'] as const;
const PARTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] as const;
const FIRST = 'v1.34.1';

function world(kubernetes: string, limits: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const node = (name: string, index: number): string =>
    `  ${name}: { role: ${name.startsWith('cp') ? 'controlplane' : 'worker'}, platform: metal, address: 10.0.4.1${index}, mac: "00:23:24:00:00:1${index}", install: { disk: { serial: S${index} } } }`;
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: v1.13.9
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
limits: ${limits}
nodes:
${NODES.map(node).join('\n')}
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

const broughtUp = once(async () => {
  const first = await world(FIRST, '{}');
  expect(await first.apply()).toMatchObject({ exit: 0 });
  return saveWorld(first);
});

test('with any failed call, killed run or closed window, no part of Kubernetes skips a minor, and the next run finishes', async () => {
  const attempt = fc.record({
    isClosed: fc.boolean(),
    interruption: interruptions(NODES, ['ApplyConfiguration', 'Get', 'List', 'ImagePull', 'EtcdStatus']),
  });
  await assertSchedules(
    fc.property(
      fc.constantFrom('v1.36.3', 'v1.36.3', 'v1.35.4', 'v1.34.3'),
      fc.array(attempt, { minLength: 1, maxLength: 2 }),
      async (wanted, attempts) => {
        const running = await world(FIRST, '{}', { inside: (await broughtUp())() });
        const broken = watch(running);

        for (const { isClosed, interruption } of attempts) {
          const limits = isClosed ? closedForWorker(running) : '{}';
          await runInterrupted(await world(wanted, limits, { inside: running }), interruption);
        }

        await running.clock.advance(2 * 60_000);
        const result = await (await world(wanted, '{}', { inside: running })).apply();

        expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
        expect([...broken]).toEqual([]);
        expect(new Set(minorsOf(running).values())).toEqual(new Set([parseVersion(wanted).minor]));
      },
    ),
    2,
  );
});

function closedForWorker({ clock }: OperatorWorld): string {
  const hour = (hours: number): string => new Date(clock.now() + hours * 3_600_000).toISOString().slice(11, 16);
  return `{ waves: [{ nodes: [cp-1, cp-2] }, { nodes: [w-1], windows: [{ hours: "${hour(5)}-${hour(8)}", timezone: UTC }] }] }`;
}

/** By `node part`, as the configs have them. */
function minorsOf({ simulation }: OperatorWorld): ReadonlyMap<string, number> {
  return new Map(
    simulation.views().flatMap(({ name, run }) => {
      const facts = run?.config?.facts;
      if (facts === undefined) return [];
      const own = facts.role === 'worker' ? [] : PARTS.map((part) => [part, componentImage(facts, part)] as const);
      return [['kubelet', facts.images.kubelet] as const, ...own].map(
        ([part, image]) => [`${name} ${part}`, parseVersion(versionOfImage(image)).minor] as const,
      );
    }),
  );
}

/** Rules that must hold at every moment, checked after each change of the world. */
function watch(running: OperatorWorld): ReadonlySet<string> {
  const broken = new Set<string>();
  running.simulation.onChange(() => {
    const minors = [...minorsOf(running)];
    const [oldest, newest] = [Math.min, Math.max].map((pick) => pick(...minors.map(([, minor]) => minor)));
    if ((newest ?? 0) - (oldest ?? 0) > 1) broken.add(`1.${oldest} runs beside 1.${newest}`);
    const server = Math.min(...minors.flatMap(([part, minor]) => (part.endsWith('apiserver') ? minor : [])));
    for (const [part, minor] of minors)
      if (!part.endsWith('apiserver') && minor > server) broken.add(`${part} is newer than an API server`);
    if (!running.simulation.views().some(({ run }) => run?.staticPods['kube-apiserver'] === 'running'))
      broken.add('no API server ran');
  });

  return broken;
}
