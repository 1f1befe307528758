/** In a fleet, the test after the first node of a role starts few pods, and still stops a broken edit there. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { withKnownPaths } from '../../../../src/lifecycle/core/precautions/probe-sample.ts';
import { BREAKING_EDITS } from '../../../support/breaking-edits.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';

const WORKERS = Array.from({ length: 12 }, (_, index) => line(`w-${index + 2}`, index + 30));
const FLEET = `${FILE}${WORKERS.join('')}`;
const saved = once(() => broughtUp(FLEET));

test('the tests between the first and the last run on six or seven of 14 nodes', async () => {
  const world = await edited(
    `${FLEET}patches: [{ machine: { sysctls: { net.core.somaxconn: "4096" } } }]\n`,
    {},
    saved,
  );

  expect(await world.apply()).toMatchObject({ exit: 0 });

  const tested = world.events.flatMap((event) =>
    event.kind === 'step-done' && event.step?.startsWith('probe-pods/') ? event.evidence?.split(' work on ')[1] : [],
  );
  expect(tested).toEqual(['cp-1 w-[1-13]', 'cp-1 w-[1,4,7,9,11]', 'cp-1 w-[1-2,5,8,10,12]', 'cp-1 w-[1-13]']);
});

test('an edit that breaks the workers still stops at the first', async () => {
  const patch = JSON.stringify(BREAKING_EDITS.dnsAddress.patch);
  const world = await edited(FLEET.replaceAll(/^( {2}w-\d+: \{ )/gm, `$1patches: [${patch}], `), {}, saved);

  const { exit, message } = await world.apply();

  expect([exit, message]).toEqual([3, expect.stringMatching(/The change was reverted on w-\d+$/)]);
});

test('a path that the baseline did not test is not judged', () => {
  const before = { kind: 'tested', node: 'w-1', peers: ['w-2'], failed: [] } as const;
  const after = { ...before, peers: ['w-2', 'w-3'], failed: ['dns', 'large:w-2', 'pod:w-3'] };

  expect(withKnownPaths([after], [before])).toMatchObject([{ failed: ['dns', 'large:w-2'] }]);
});
