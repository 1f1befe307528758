/**
 * Any operations on any nodes, with calls that fail and runs that are killed: etcd keeps its majority, no second one starts, and `apply` brings the
 * cluster back to the file. `npm run test:faults` tries thousands of them.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import {
  anyOperation,
  endsCluster,
  givesUpQuorum,
  OPERATION_NAMES,
  QUORUM_LOST,
  runConsenting,
  watchEtcd,
} from '../../../support/any-operation.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { assertSchedules } from '../../../support/fault-schedules.ts';
import { homeCluster } from '../../../support/home-cluster.ts';
import { interruptions, runInterrupted } from '../../../support/interrupted-run.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const NODES = ['cp-1', 'cp-2', 'cp-3', 'w-1'];
const METHODS = ['Reboot', 'Reset', 'Shutdown', 'ApplyConfiguration', 'Get', 'EtcdStatus', 'EtcdMemberList'];
const text = homeCluster({ workers: 1 }).replaceAll(
  /address: 10\.0\.4\.(\d+),/g,
  '$& power: { redfish: { address: 10.0.9.$1 } },',
);

const broughtUp = once(async () => {
  const world = await operatorWorld({ text });
  expect(await world.apply()).toMatchObject({ exit: 0 });
  const snapshot = await world.ask('cp-1', (session) => buffer(Readable.from(session.etcdSnapshot({}))));
  return { restore: saveWorld(world), snapshot };
});

const attempt = fc.record({
  name: fc.noBias(fc.constantFrom(...OPERATION_NAMES)),
  node: fc.constantFrom(...NODES),
  interruption: interruptions(NODES, METHODS, 2),
});

test('with any operation, failed call or killed run, etcd stays one and keeps its majority', async () => {
  await assertSchedules(
    fc.property(fc.array(attempt, { minLength: 1, maxLength: 2 }), async (attempts) => {
      const { restore, snapshot } = await broughtUp();
      const world = await operatorWorld({ text }, { inside: restore(), askConsent: async () => true });
      const { simulation, clock } = world;
      const broken = watchEtcd(simulation);
      let mayLoseQuorum = false;
      let hasEnded = false;
      let isFinished = false;

      for (const { name, node, interruption } of attempts) {
        const apply = async (signal = new AbortController().signal) => {
          // Every machine is switched on again below, so a restore must give none up for good.
          const refused = name === 'restore' ? 'forget' : undefined;
          const result = await runConsenting(world, anyOperation(name, node, snapshot), signal, refused);
          mayLoseQuorum ||= givesUpQuorum(result);
          [hasEnded, isFinished] = [hasEnded || endsCluster(result), result.exit === 0];
          return result;
        };
        if (mayLoseQuorum || hasEnded) continue;

        await runInterrupted({ ...world, apply }, interruption);
        if (name === 'restore') await clock.advance(10 * 60_000);

        // Only the same command finishes the end of a cluster.
        if (hasEnded && !isFinished) expect(await apply()).toMatchObject({ exit: 0 });
      }

      await clock.advance(30 * 60_000);
      for (const { name, power } of simulation.inspect()) if (!power) simulation.power(name, 'on');
      await clock.advance(30 * 60_000);
      const result = await world.apply();

      expect([...broken].filter((rule) => !hasEnded && (rule !== QUORUM_LOST || !mayLoseQuorum))).toEqual([]);
      expect(Object.values(simulation.world().clusters).map(({ etcd }) => etcd.generation <= 2)).toEqual([true]);
      expect(result, result.message).toMatchObject({ exit: 0 });
      expect((await world.plan()).plan.steps).toEqual([]);
      expect((await world.kubernetesNodes()).map(({ name, unschedulable }) => [name, unschedulable])).toEqual(
        NODES.map((name) => [name, false]),
      );
    }),
    3,
  );
});
