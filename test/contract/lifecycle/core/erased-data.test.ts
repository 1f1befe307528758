/** A plan that erases EPHEMERAL names the pods and paths with data there, whatever still answers. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { overwrittenClaimFindings } from '../../../../src/lifecycle/core/runner/lost-claims.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';
import { objectsWithData } from '../../../support/pods-with-data.ts';

const TEXT = FILE + line('cp-2', 12) + line('cp-3', 13);
const saved = once(() => broughtUp(TEXT));

async function losses(world: OperatorWorld, operation: Operation): Promise<Plan['findings']> {
  const request = { approve: async () => false };
  const { plan, message } = await world.using((opened) => opened.run(operation, request, new AbortController().signal));
  return plan?.findings.filter(({ rule }) => rule === 'volumes-lost') ?? expect.unreachable(message);
}

const reset = (node: string) => operations.reset({ node, what: [], graceful: false, off: false });

test.each([
  ['restore', []],
  ['restore', ['cp-2', 'cp-3']],
  ['recover', ['cp-2', 'cp-3']],
  ['reset', []],
  ['reset', ['cp-2', 'cp-3']],
  ['wipe', []],
  ['destroy', []],
] as const)('%s names the data of cp-1, with these nodes dead: %j', async (verb, dead) => {
  // Without this consent, a restore would spare cp-1.
  const world = await edited(TEXT, { confirmed: ['erase:cp-1'] }, saved);
  // The backup is older than the pods, so it cannot be the source.
  const snapshot = createMemoryDatabaseFile('saved.db');
  await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
  for (const [path, object] of Object.entries(objectsWithData('cp-1'))) world.put(path, object);
  for (const name of dead) world.simulation.fault(name, { kind: 'dead' });
  await world.clock.advance(30_000);
  const operation = {
    restore: operations.restore({ snapshot }),
    recover: operations.recover({ snapshot }),
    reset: reset('cp-1'),
    wipe: operations.wipe({ node: 'cp-1', volume: 'EPHEMERAL' }),
    destroy: operations.destroyAll(),
  }[verb];

  expect(await losses(world, operation)).toMatchObject([
    {
      message:
        'cp-1: the data in these directories is wiped: /var/lib/db (used by kube-system/db); /var/loose (used by kube-system/db)',
      hint: expect.stringContaining('ichor talosctl cp-1 -- copy /var/lib/db - > cp-1-var-lib-db.tar.gz'),
    },
    {
      message: 'cp-1: the data of these PVCs is wiped: kube-system/pinned at /opt/pinned (used by kube-system/db)',
      hint: expect.stringMatching(/first-volume\.md shows how to put it back[^]*copy \/opt\/pinned -/),
    },
  ]);
});

test("without any control plane, the plan lists the node's folders", async () => {
  const world = await edited(TEXT, {}, saved);
  world.simulation.fault('w-1', { kind: 'file', path: '/var/lib/db/table' });
  for (const name of ['cp-1', 'cp-2', 'cp-3']) world.simulation.fault(name, { kind: 'dead' });

  expect(await losses(world, reset('w-1'))).toMatchObject([
    { message: 'w-1: these directories are wiped, and may hold the data of pods: /var/lib/db' },
  ]);
});

test.each([
  ['EPHEMERAL', '/var/mnt/local-path-provisioner/a', 1],
  ['EPHEMERAL', '/dev/sdb', 0],
  ['STATE', '/var/mnt/local-path-provisioner/a', 0],
])('an install over a leftover %s names the claim at %s %i times', async (volume, path, count) => {
  const world = await operatorWorld({ text: FILE });
  await world.clock.advance(300_000);
  const { plan, observation } = await world.plan();
  const step = plan.steps.find(({ id }) => id === 'apply-config/w-1') ?? expect.unreachable();
  const args = { ...step.args, overwrites: [volume] };
  const claims = { localClaims: new Map([['home/photos', 'w-1']]), claimPaths: new Map([['home/photos', path]]) };

  const found = overwrittenClaimFindings(
    { ...step, args },
    { pods: [], budgets: [], nodes: [], ...claims },
    observation,
  );

  expect(found.filter(({ message }) => message.includes(`home/photos at ${path}`))).toHaveLength(count);
});
