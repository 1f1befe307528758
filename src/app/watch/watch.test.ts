import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentContext } from '../../../test/support/cli-in-process.ts';
import { simulatedFleet } from '../../../test/support/simulated-fleet.ts';
import type { ActorContext } from './extension-points.ts';
import { localFiles, Watch } from './watch.ts';

test('polls and actors run only while this replica owns the cluster, and polling continues while an actor runs', async () => {
  const fleet = await simulatedFleet({ home: 1 });
  onTestFinished(() => fleet.close());
  const stop = new AbortController();
  const turns = [] as ActorContext[];
  const host = { ...silentContext(join(fleet.folder, 'clusters')).context, signal: stop.signal };
  let claim: AbortController | undefined;
  const act = (turn: ActorContext): Promise<boolean> =>
    new Promise((resolve) => {
      turns.push(turn);
      turn.host.signal.addEventListener('abort', () => resolve(false));
    });
  const watch = await Watch.open(host, {
    environment: fleet.environment('here'),
    source: localFiles(host, ['home.yaml']),
    intervalMs: 10_000,
    ownership: { claim: () => claim?.signal },
    actors: [{ name: 'slow', act }],
  });
  let hasEnded = false;
  void watch.run().then(() => (hasEnded = true));
  await fleet.clock.pass(60_000);
  expect(watch.state('home')).toMatchObject({ isMine: false, polls: 0 });

  claim = new AbortController();
  await fleet.clock.until(() => watch.state('home')?.polls === 3);
  expect(turns).toHaveLength(1);

  claim.abort();
  await fleet.clock.pass(60_000);
  expect(turns[0]?.host.signal.aborted).toBe(true);
  expect(watch.state('home')).toMatchObject({ isMine: false, polls: 3, poll: undefined });

  claim = new AbortController();
  await fleet.clock.until(() => turns.length === 2);
  stop.abort();
  await fleet.clock.until(() => hasEnded);
  expect(watch.whyUnhealthy()).toBe('it is stopping');
});
