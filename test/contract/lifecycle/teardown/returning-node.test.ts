/** A machine that leaves the cluster or its role, and comes back. */
import { expect, test } from 'vitest';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld } from '../../../support/example-world.ts';

test('a control plane that returns as a worker gets a new Node, without the label, the taint and the cordon', async () => {
  const text = FILE + line('cp-2', 12) + line('cp-3', 13);
  const before = await edited(text, { confirmed: ['erase:cp-3'] }, () => broughtUp(text));
  const reset = await before.work({ verb: 'reset', node: 'cp-3', what: [], graceful: true, off: false });
  expect(reset, reset.message).toMatchObject({ exit: 0 });

  const asWorker = text.replace('cp-3: { role: controlplane', 'cp-3: { role: worker');
  const world = await operatorWorld({ text: asWorker }, { inside: before });
  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.map(({ step }) => step.id)).toContain('delete-node/cp-3');
  const node = (await world.kubernetesNodes()).find(({ name }) => name === 'cp-3');
  expect(node).toMatchObject({ unschedulable: false, taints: [] });
  expect(node?.labels).not.toHaveProperty(['node-role.kubernetes.io/control-plane']);
});

test('a node that was out of the file loses the settings that were deleted meanwhile', async () => {
  const named = (name: string): string => `patches: [{ machine: { certSANs: [${name}] } }]\n`;
  const both = FILE + line('w-2', 22);
  const first = await operatorWorld({ text: both + named('old.example.test') }, { confirmed: ['forget:w-2'] });
  expect(await first.apply()).toMatchObject({ exit: 0 });

  first.simulation.fault('w-2', { kind: 'silent' });
  await first.clock.advance(120_000);
  const without = await operatorWorld(
    { text: FILE + named('new.example.test') },
    { inside: first, confirmed: ['forget:w-2'] },
  );
  const removed = await without.work({ verb: 'remove', node: 'w-2', what: [], graceful: true, off: false });
  expect(removed, removed.message).toMatchObject({ exit: 0 });
  expect(await without.apply()).toMatchObject({ exit: 0 });

  first.simulation.fault('w-2', { kind: 'heal' });
  first.simulation.fault('w-2', { kind: 'restart' });
  await first.clock.advance(300_000);
  const again = await operatorWorld({ text: both + named('new.example.test') }, { inside: first });
  const result = await again.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(await activeText(again, 'w-2')).not.toContain('old.example.test');
});
