/** Whatever takes a control plane away moves the VIP off it first. */
import { expect, test } from 'vitest';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const FILE = fileOf({ controlPlanes: 3 });

function holderOf({ simulation }: OperatorWorld): string | undefined {
  return simulation.names.find((name) =>
    simulation.view(name).network.addresses.some(({ source }) => source === 'vip'),
  );
}

test.each([
  ['remove', (node: string) => operations.remove({ node })],
  ['reset', (node: string) => operations.reset({ node, what: ['EPHEMERAL'] })],
  ['reboot', (node: string) => operations.reboot({ node })],
  ['shutdown', (node: string) => operations.shutdown({ node })],
])('%s: another node has the VIP when the call is accepted', async (_, operationOn) => {
  const before = await operatorWorld(FILE);
  await before.apply();
  const node = holderOf(before) ?? '';
  const holders: (string | undefined)[] = [];
  const world = await operatorWorld(FILE, {
    inside: before,
    confirmed: [`erase:${node}`],
    onEvent: (event) =>
      event.kind === 'step-progress' &&
      event.message === 'accepted' &&
      event.node === node &&
      holders.push(holderOf(before)),
  });

  const result = await world.using((opened) => opened.run(operationOn(node), {}, new AbortController().signal));

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(holders[0]).toMatch(/^cp-/);
  expect(holders).not.toContain(node);
});
