/** Whichever Kubernetes request of a run fails, the latest files of a PVC stay on their node or are in a backup. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import {
  backedUpWorld,
  deployWithClaim,
  filesIn,
  fileWithBackups,
  passNight,
  setFiles,
} from '../../../support/backed-up-volumes.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { failingEach, gateSample, requestsDuring } from '../../../support/kubernetes-requests.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';
import { passwordFileOf } from '../../../support/memory-volume-backups.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const FOLDER = 'pvc-1111_default_notes';
const LATEST = 'written after the last backup';
/** How many requests of each operation the gate fails. */
const GATE_ROWS = 8;

const saved = once(async () => {
  const world = await backedUpWorld();
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'last night' });
  await passNight(world, NODE);
  setFiles(world, NODE, FOLDER, { note: LATEST });

  return saveWorld(world);
});

async function savedCluster(): Promise<OperatorWorld> {
  const inside = (await saved())();
  passwordFileOf(inside.simulation).password = 'sample';

  return operatorWorld(fileWithBackups(), { inside, notes: createMemoryNotes(), askConsent: async () => true });
}

function isOnNode(world: OperatorWorld): boolean {
  return filesIn(world, NODE, FOLDER)['note'] === LATEST;
}

function isInBackup({ simulation }: OperatorWorld): boolean {
  return JSON.stringify(simulation.world().volumeSnapshots).includes(LATEST);
}

const OPERATIONS: Readonly<Record<string, () => Operation>> = {
  rebuild: () => operations.rebuild({ node: NODE }),
  reset: () => operations.reset({ node: NODE }),
  remove: () => operations.remove({ node: NODE }),
};

test.each(Object.entries(OPERATIONS))(
  'no failed request of a %s loses a file',
  async (name, operation) => {
    const undisturbed = await savedCluster();
    const requests = await requestsDuring(undisturbed.simulation, async () =>
      expect(await runConsenting(undisturbed, operation(), signal)).toMatchObject({ exit: 0 }),
    );
    expect(isInBackup(undisturbed)).toBe(true);

    for (const rule of gateSample(failingEach(requests), GATE_ROWS)) {
      const world = await savedCluster();
      world.simulation.faults.add(rule);
      const { exit, message } = await runConsenting(world, operation(), signal);
      world.simulation.faults.clear();
      const row = `${rule.method} #${rule.nth}: exit ${exit}, ${message}`;

      expect.soft(isOnNode(world) || isInBackup(world), row).toBe(true);
      if (name !== 'rebuild') continue;

      if (exit !== 0) await world.apply();
      expect.soft(isOnNode(world), `not restored after ${row}`).toBe(true);
    }
  },
  3_600_000,
);
