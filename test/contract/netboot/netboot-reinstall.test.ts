/** The boot server's `reinstall` asks the cluster which machine a node is, and orders no wipe where the file is mistaken. */
import { expect, test } from 'vitest';
import { createBootOrders } from '../../../src/app/netboot/boot-orders.ts';
import { checkReinstall } from '../../../src/app/netboot/reinstall-check.ts';
import { messageOf } from '../../../src/base/errors.ts';
import { once } from '../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../support/edited-cluster.ts';

const TEXT = `${FILE}${line('cp-2', 12)}${line('cp-3', 13)}${line('w-2', 22)}`;
const saved = once(() => broughtUp(TEXT));
const DEMOTED = TEXT.replace('cp-3: { role: controlplane', 'cp-3: { role: worker');
const SWAPPED = TEXT.replaceAll(/w-[12]:/g, (name) => (name === 'w-1:' ? 'w-2:' : 'w-1:'));

test.each([
  { what: 'a running worker' },
  { what: 'a dead worker during another run', isOff: true, holder: 'a job' },
  { what: 'a running worker during another run', holder: 'a job', refusal: 'is being changed by a job' },
  { what: 'a worker whose name is swapped', text: SWAPPED, refusal: 'but runs as w-2' },
  { what: 'a control plane listed as a worker', text: DEMOTED, node: 'cp-3', refusal: 'runs as controlplane' },
  { what: 'the same while it is off', text: DEMOTED, node: 'cp-3', isOff: true, refusal: 'is a member of etcd' },
])('the order for $what follows the cluster', async ({ text = TEXT, node = 'w-1', isOff, holder, refusal }) => {
  const world = await edited(text, {}, saved);
  if (isOff === true) world.simulation.power(node, 'off');
  const ordered: string[] = [];
  const orders = createBootOrders({
    installTracker: { order: async (name) => void ordered.push(name), diskOf: () => 'installed' },
    configServer: undefined,
    armMs: 1,
    checkReinstall: (nodes) =>
      world.using((lifecycle) =>
        checkReinstall(
          { ...lifecycle, otherRun: async () => holder },
          world.cluster,
          nodes,
          new AbortController().signal,
        ),
      ),
  });

  const answer = await orders
    .reinstall(world.cluster.nodes.filter(({ name }) => name === node))
    .then(() => 'ordered', messageOf);

  expect(answer).toContain(refusal ?? 'ordered');
  expect(ordered).toEqual(refusal === undefined ? [node] : []);
});
