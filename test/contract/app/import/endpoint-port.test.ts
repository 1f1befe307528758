/** An imported endpoint without a port means 443, where nothing listens unless the operator forwards it. */
import { expect, test } from 'vitest';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld } from '../../../support/example-world.ts';

const FILE = fileOf({ controlPlanes: 3 });

test('a VIP that does not answer on the port of the endpoint fails the run, and the right port repairs it', async () => {
  const portless = FILE.replace(/^endpoint: .*/m, 'endpoint: { url: "https://10.0.4.100", outside: a forwarder }');
  const inside = await operatorWorld(portless);

  const broken = await inside.apply();
  const repaired = await (await operatorWorld(FILE, { inside })).apply();

  expect(broken.exit).not.toBe(0);
  expect(broken.message).toContain('does not answer on 443');
  expect(repaired, repaired.message).toMatchObject({ exit: 0 });
});
