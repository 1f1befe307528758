/** A Kubernetes read that fails in the middle of a run costs no PVC the backup or the restore that its approved plan promised. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { isSavedFirst } from '../../../../src/lifecycle/core/step/save-claims.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import type { FaultRule } from '../../../../src/sim/faults.ts';
import {
  backedUpWorld,
  deployWithClaim,
  filesIn,
  fileWithBackups,
  passNight,
  setFiles,
} from '../../../support/backed-up-volumes.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';
import { passwordFileOf } from '../../../support/memory-volume-backups.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const FOLDER = 'pvc-1111_default_notes';
const VOLUMES = 'GET /api/v1/persistentvolumes';
const SERVER_ERROR = { kind: 'refused', code: 'Internal', message: 'etcdserver: leader changed' } as const;
/** The first attempt of a read, and its three retries. */
const WHOLE_READ = 4;

const saved = once(async () => {
  const world = await backedUpWorld(fileWithBackups());
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'last night' });
  await passNight(world, NODE);
  setFiles(world, NODE, FOLDER, { note: 'latest' });

  return saveWorld(world);
});

async function savedCluster(confirmed: readonly string[] = []) {
  const inside = (await saved())();
  passwordFileOf(inside.simulation).password = 'sample';

  return operatorWorld(fileWithBackups(), { inside, notes: createMemoryNotes(), confirmed });
}

/** Rebuilds the node. The rule begins to count once the plan is approved. */
async function rebuildWith(rule: FaultRule) {
  const world = await savedCluster([`erase:${NODE}`, `skip:way-back/${NODE}`]);
  const approved: Plan[] = [];
  let hits = 0;
  world.simulation.faults.onHit(() => (hits += 1));

  async function approve(plan: Plan): Promise<boolean> {
    if (approved.push(plan) === 1) world.simulation.faults.add(rule);
    return true;
  }

  const result = await world.using((opened) => opened.run(operations.rebuild({ node: NODE }), { approve }, signal));
  world.simulation.faults.clear();
  expect(approved[0]?.steps.some((step) => isSavedFirst(step, 'default/notes'))).toBe(true);

  return { world, result, hits, note: () => filesIn(world, NODE, FOLDER)['note'] };
}

test('whichever read of the volumes fails, the latest files are there after the run or after the next apply', async () => {
  for (let nth = 1; ; nth += 1) {
    const { world, result, hits, note } = await rebuildWith({
      method: VOLUMES,
      nth,
      times: WHOLE_READ,
      fault: SERVER_ERROR,
    });
    if (result.exit !== 0) expect(await world.apply(), `read ${nth}: ${result.message}`).toMatchObject({ exit: 0 });

    expect(note(), `read ${nth}: ${result.message}`).toBe('latest');
    if (hits === 0) return expect([result.exit, nth > 5]).toEqual([0, true]);
  }
}, 300_000);

test('a single reset connection is not even noticed', async () => {
  const { result, hits, note } = await rebuildWith({ method: VOLUMES, nth: 1, fault: { kind: 'broken' } });

  expect([result.exit, hits, note()], result.message).toEqual([0, 1, 'latest']);
});

test('if the volumes stay unreadable, the run stops before the wipe, and says what it cannot do', async () => {
  const { world, result, note } = await rebuildWith({ method: VOLUMES, fault: SERVER_ERROR });

  expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('back up the PVC default/notes') });
  expect(world.changes().filter((call) => call.includes('Reset'))).toEqual([]);
  expect(note()).toBe('latest');
});

test('if they are unreadable from the start, the plan says that their data is unknown', async () => {
  const world = await savedCluster();
  world.simulation.faults.add({ method: VOLUMES, fault: SERVER_ERROR });

  const { plan } = await world.using((opened) => opened.preview(operations.rebuild({ node: NODE }), signal));

  expect(plan.findings.filter(({ rule }) => rule === 'volumes-unread')).toHaveLength(1);
  expect(plan.steps).not.toEqual([]);
});
