/** What callers of earlier releases rely on at run time. `test/fixtures/callers/` has their programs for the type check. */
import { expect, test } from 'vitest';
import { hasErrors, loadCluster, type Finding } from '../../../src/index.ts';
import { FILE } from '../../support/edited-cluster.ts';
import { operatorWorld } from '../../support/example-world.ts';

test.each(['error', 'warning'])("a caller's own %s gets a code frame", async (severity) => {
  const text = `${FILE}accept: [{ rule: no-identity, reason: known }]\n`;
  const { framed } = await loadCluster({ path: 'cluster.yaml', readFile: () => text });
  const where = { file: 'cluster.yaml', line: 3, column: 1 };
  const own = { severity, rule: 'our-policy' as string, message: 'against our policy', where } as Finding;

  const findings = framed([own]);

  expect(findings).toEqual([{ ...own, frame: expect.stringContaining('name:') }]);
  expect(hasErrors(findings)).toBe(severity === 'error');
});

test('a plan names the install disk by serial number and by expression', async () => {
  const world = await operatorWorld(FILE);
  await world.clock.advance(120_000);

  const { plan } = await world.plan();

  expect(plan.steps.find(({ id }) => id === 'wait-configured/cp-1')?.args).toMatchObject({
    diskSerial: 'S11',
    diskMatch: expect.stringContaining('S11'),
  });
});
