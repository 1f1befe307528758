/** A reboot whose drain is blocked by a budget that Argo CD restores whenever somebody changes it. */
import { expect } from 'vitest';
import type { GitRepository } from '../../support/git-repository.ts';
import { at, isReady } from '../lab/fields.ts';
import type { Lab } from '../lab/lab.ts';
import { awaitSynced, list, operate } from './owner.ts';

const BUDGET = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/greeter';
const CONSENT = 'suspend:budget/default/greeter';
const PODS = ['pods', '--namespace=default', '--selector=app=greeter'];

export async function drain(lab: Lab, git: GitRepository): Promise<void> {
  const { witness } = lab;
  // An interrupted reboot leaves a cordon and paused Applications.
  await operate(lab, `apply --yes --confirm ${CONSENT}`, 3);
  if (!(await readyOn(lab)).includes('w-1')) await witness.kubectl('delete', ...PODS);
  await lab.eventually(async () => expect(await readyOn(lab)).toEqual(['w-1']), 40_000);
  await witness.kubectl(
    '--namespace=default',
    'patch',
    'pdb/greeter',
    '--type=merge',
    '--patch={"spec":{"minAvailable":0}}',
  );
  await lab.eventually(
    async () => expect(at(await witness.get(BUDGET), 'spec', 'minAvailable'), 'Argo CD heals the budget').toBe(1),
    40_000,
  );
  await awaitSynced(lab, git);
  const budget = await witness.get(BUDGET);
  const policies = await syncPolicies(lab);

  expect.soft((await lab.ichor('reboot w-1 --yes', 4)).text).toContain(CONSENT);
  await operate(lab, `reboot w-1 --yes --confirm ${CONSENT}`, 5);

  const restored = await witness.get(BUDGET);
  expect.soft(at(restored, 'spec')).toEqual(at(budget, 'spec'));
  expect.soft(await syncPolicies(lab), 'sync policies').toEqual(policies);
  expect
    .soft(at(restored, 'metadata', 'generation'), 'the budget is lifted once and restored once')
    .toBe(Number(at(budget, 'metadata', 'generation')) + 2);

  await awaitSynced(lab, git);
  expect.soft(await readyOn(lab), 'the evicted pod').toEqual(['cp-1']);
}

async function readyOn(lab: Lab): Promise<readonly unknown[]> {
  const pods = Object.values(await list(lab, ...PODS));
  return pods.filter((pod) => isReady(pod)).map((pod) => at(pod, 'spec', 'nodeName'));
}

async function syncPolicies(lab: Lab): Promise<object> {
  const all = await list(lab, 'applications,applicationsets');
  return Object.entries(all).map(([name, one]) => [name, at(one, 'spec', 'syncPolicy')]);
}
