/** `limits.maxUnavailable` with workers that serve nothing: new hardware that still joins, a machine that is not there, kubelets that do not start. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { homeCluster } from '../../../support/home-cluster.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';

const SIZE = { controlPlanes: 1, workers: 3 };
const RESTART = 'patches: [{ machine: { kubelet: { extraConfig: { maxPods: 200 } } } }]';

const broughtUp = once(async () => {
  const first = await operatorWorld(homeCluster(SIZE));
  expect(await first.apply()).toMatchObject({ exit: 0 });
  return saveWorld(first);
});

async function running(text: string, prunes = false): Promise<OperatorWorld> {
  return operatorWorld(text, { inside: (await broughtUp())(), prunes });
}

/** w-3 is other hardware now, and the file restarts all kubelets. */
async function withNewHardware(): Promise<OperatorWorld> {
  const text = homeCluster({ ...SIZE, more: RESTART })
    .replace(':23"', ':53"')
    .replace('S6Z23', 'S6Z53');
  const world = await running(text);
  world.simulation.power('w-3', 'off');
  addSpareMachine(world, 'w-3', 'new-w-3');
  await world.clock.advance(2 * 60_000);

  return world;
}

function fewestWorkers({ simulation }: OperatorWorld): () => number {
  let fewest = Number.POSITIVE_INFINITY;
  simulation.onChange(() => {
    const working = simulation.views().filter(({ name, run }) => name.includes('w-') && run?.kubelet === 'healthy');
    fewest = Math.min(fewest, working.length);
  });
  return () => fewest;
}

test('a worker on new hardware counts as unavailable until it is Ready', async () => {
  const world = await withNewHardware();
  const fewest = fewestWorkers(world);

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(fewest()).toBe(2);
  expect(world.events).toContainEqual(
    expect.objectContaining({
      kind: 'step-waiting',
      node: 'w-1',
      what: expect.stringContaining('w-3 is still joining'),
    }),
  );
});

test('when new hardware fails to install, no other worker is disrupted', async () => {
  const world = await withNewHardware();
  world.simulation.fault('new-w-3', { kind: 'install-fails', message: 'exit code 1' });
  const fewest = fewestWorkers(world);

  const result = await world.apply();

  expect(result.exit, result.message).toBe(3);
  expect(fewest()).toBe(2);
});

test('a machine of the file that is not there yet does not keep the others from changing', async () => {
  const world = await running(homeCluster({ ...SIZE, workers: 4, more: RESTART }));

  const result = await world.apply();

  expect(result).toMatchObject({ exit: 5, message: expect.stringContaining('w-4') });
  for (const node of ['w-1', 'w-2', 'w-3']) expect(await activeText(world, node)).toContain('maxPods: 200');
});

test('workers whose kubelet does not start are mended first, also when they are more than the limit', async () => {
  const world = await running(homeCluster({ ...SIZE, more: RESTART }), true);
  for (const node of ['w-2', 'w-3']) {
    const config = (await activeText(world, node)).replace(
      /^( +)kubelet:\n( +)/m,
      '$1kubelet:\n$2extraArgs: { pod-infra-container-image: pause }\n$2',
    );
    await world.ask(node, (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
  }

  await world.clock.advance(3 * 60_000);
  const fewest = fewestWorkers(world);

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(fewest()).toBe(1);
});
