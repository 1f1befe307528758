/** Many operations, kills and power cuts on one cluster, in a seeded order. Faults lie between operations, where single scenarios do not look. */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { expectHealthy } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { CHANGES } from './changes.ts';
import { LAST, LOSSES } from './losses.ts';
import type { Move } from './move.ts';
import { POD_FAULTS, POD_FAULTS_ALONE } from './pod-faults.ts';

/** ICHOR_SEED chooses the order. ICHOR_MOVES takes a part of it, such as `12-`, `3,7-9` or words of a title, to go on with an attached cluster after a fix. */
const { ICHOR_SEED: seed = '1', ICHOR_MOVES: part = '1-' } = process.env;

export const longRun: Scenario = {
  name: 'long-run',
  title: 'a home lab goes through all its operations in a seeded order, and the application keeps working',
  on: { controlPlanes: 3, workers: 0, kubernetes: KUBERNETES_VERSIONS.older },
  makesFaults: true,
  minutes: 240,
  async run(lab) {
    const order = (await orderOf(Number(seed), lab.controlPlanes))
      .filter(isChosen)
      .filter(({ title }) => lab.isReal || !(title in POD_FAULTS || title in POD_FAULTS_ALONE));
    const wrong: string[] = [];
    lab.edit((file) => Object.assign(file, { scheduling: true }));
    await lab.ichor('apply --yes');
    await lab.application.check();

    for (const { number, title, move, node } of order) {
      const name = `${number}. ${title} (${node})`;
      lab.log(`MOVE ${name}`);

      try {
        await move(lab, node);
        expect(lab.takeReverts(), 'sound changes that were taken back').toEqual([]);
        await expectWell(lab);
        lab.log(`RIGHT ${name}`);
      } catch (reason) {
        wrong.push(name);
        lab.log(`WRONG ${name}: ${String(reason)}`);
        await repair(lab);
      }
    }

    lab.log(`${order.length - wrong.length} of ${order.length} were right at the first go, with seed ${seed}`);
    expect(wrong).toEqual([]);
  },
};

interface Turn {
  readonly number: number;
  readonly title: string;
  readonly move: Move;
  readonly node: string;
}

async function orderOf(seed: number, nodes: readonly string[]): Promise<readonly Turn[]> {
  const moves = Object.entries({ ...CHANGES, ...LOSSES, ...POD_FAULTS });
  const [shuffled = []] = await fc.sample(fc.noBias(fc.shuffledSubarray(moves, { minLength: moves.length })), {
    seed,
    numRuns: 1,
  });
  const all = [...shuffled, ...Object.entries({ ...LAST, ...POD_FAULTS_ALONE })];
  const chosen = await fc.sample(fc.noBias(fc.constantFrom(...nodes)), { seed, numRuns: all.length });

  return all.map(([title, move], index) => ({ number: index + 1, title, move, node: chosen[index] ?? '' }));
}

function isChosen({ number, title }: Turn): boolean {
  return part.split(',').some((range) => {
    if (!/^\d/.test(range)) return title.includes(range);
    const [first, last = first] = range.split('-');
    return number >= Number(first) && (last === '' || number <= Number(last));
  });
}

async function expectWell(lab: Lab): Promise<void> {
  // A simulated container stops like a power cut, so its VIP moves only when its lease in etcd has expired.
  if (!lab.isReal) await lab.eventually(() => lab.witness.get('/readyz'));
  await expectHealthy(lab);
  const [plan] = await Promise.all([lab.ichor('plan'), lab.application.check()]);
  expect(plan.text).toContain('Nothing to do');
  expect(await lab.takeUnplanned(), 'changes that no plan showed').toEqual([]);
}

/** What a user tries first. If that does not help, the run ends. */
async function repair(lab: Lab): Promise<void> {
  await lab.killCommands();
  // The next move does not answer for them.
  lab.takeReverts();
  lab.application.allow('outage', 'lost-file', 'lost-tokens');
  await lab.ichor('apply --yes');
  await lab.eventually(() => expectHealthy(lab));
  await lab.application.check();
}
