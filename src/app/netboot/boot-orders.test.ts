import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';
import { createBootOrders } from './boot-orders.ts';

test('a node without an identity is neither wiped nor armed, since any machine could get its config', async () => {
  const { nodes } = await loadSound(spoiled(['mac: "00:23:24:00:00:11", ', '']));
  const changed: string[] = [];
  const change = async (node: string): Promise<void> => void changed.push(node);
  const orders = createBootOrders({
    installTracker: { order: change, diskOf: () => 'installed' },
    configServer: { arm: change },
    armMs: 1,
    checkReinstall: async () => {},
  });

  await expect(orders.reinstall(nodes.filter(({ name }) => name === 'w-1'))).rejects.toThrow(
    'does not identify the machine of w-1',
  );
  expect(changed).toEqual([]);
});
