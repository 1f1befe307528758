/** Nodes that somebody edits in Kubernetes past the configs of their machines. */
import { expect, test } from 'vitest';
import { editNode } from '../../../../src/sim/cluster/node-edit.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const LABELLED = (config: string): string =>
  config.includes('type: worker') ? config.replace(/^machine:\n( +)/m, '$&nodeLabels: { tier: web }\n$1') : config;

test('labels that were set by hand are reported with their writer and their place in the file; one that conflicts with the config is reported apart; those of other programs are not', async () => {
  const simulated = await operatorWorld({ controlPlanes: 1, workers: 1 });
  await simulated.apply();
  label(simulated, 'nfd-master', { 'feature.node.kubernetes.io/cpu': 'yes' });
  const untouched = await edited(simulated);
  label(simulated, 'kubectl-label', { tier: 'db' });
  const byHand = await edited(simulated);

  // The machine is installed anew with a config that wants the same label; its Node is still there.
  simulated.simulation.fault('w-1', { kind: 'boot-entry', entry: 'reset' });
  await simulated.clock.advance(120_000);
  const labelled = await operatorWorld({ controlPlanes: 1, workers: 1 }, { inside: simulated, edit: LABELLED });
  const result = await labelled.apply();
  const inTheWay = await edited(labelled);
  label(labelled, 'kubectl-label', { tier: null });
  const taken = await edited(labelled);

  expect(untouched).toMatchObject({ condition: { state: 'succeeded' }, findings: [] });
  expect(byHand.findings).toEqual([
    expect.objectContaining({ severity: 'notice', node: 'w-1', where: { file: 'cluster.yaml', line: 19, column: 3 } }),
  ]);
  expect(byHand.condition).toMatchObject({
    state: 'waiting',
    message: expect.stringMatching(/^w-1: label tier was set by hand \(written by kubectl-label on 2026-01-15\)/),
  });
  expect(result.exit, result.message).toBe(0);
  expect(inTheWay.findings).toEqual([
    expect.objectContaining({
      severity: 'warning',
      message: expect.stringContaining(
        'w-1: label tier is "db" on the Node and "web" in its config (written by kubectl-label',
      ),
      hint: expect.stringContaining('`kubectl label node w-1 tier-`'),
    }),
  ]);
  expect(taken).toMatchObject({ condition: { state: 'succeeded' }, findings: [] });
  expect(labelled.simulation.view('w-1').node?.labels['tier']).toBe('web');
});

function label(simulated: OperatorWorld, manager: string, labels: Readonly<Record<string, string | null>>): void {
  expect(editNode(simulated.simulation, 'w-1', { metadata: { labels } }, manager)).toBe(true);
}

async function edited(
  simulated: OperatorWorld,
): Promise<{ readonly condition: unknown; readonly findings: readonly unknown[] }> {
  const { plan, conditions } = await simulated.status();
  return {
    condition: conditions.find(({ name }) => name === 'node-edited'),
    findings: plan.findings.filter(({ rule }) => rule === 'node-edited'),
  };
}
