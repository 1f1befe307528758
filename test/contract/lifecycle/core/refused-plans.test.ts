/** A step that is known to be refused is not planned, and the run ends before any other step. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { isEmpty } from '../../../../src/lifecycle/core/index.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const { signal } = new AbortController();
const BASE = `${FILE.replace('[1.1.1.1]', '[1.1.1.1], cni: cilium')}${line('cp-2', 12)}`;
/** The machine at 10.0.4.22 stays in maintenance mode. */
const running = once(async () => {
  const first = await operatorWorld(
    { text: BASE + line('spare', 22) },
    {
      machine: (made) =>
        made.name === 'spare'
          ? { ...made, addresses: made.addresses.map((one) => ({ ...one, ip: '10.0.4.22' })) }
          : made,
    },
  );
  expect(await (await operatorWorld({ text: BASE }, { inside: first })).apply()).toMatchObject({ exit: 0 });

  return saveWorld(first);
});
/** Work that nothing refuses. */
const LABEL = 'labels: { a: b }\n';

async function pinPod(world: OperatorWorld): Promise<void> {
  const labels = { app: 'db' };
  const spec = { nodeSelector: { 'kubernetes.io/hostname': 'w-1' }, containers: [{ name: 'db', image: 'db:1' }] };
  world.put('/apis/apps/v1/namespaces/default/deployments/db', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'db', namespace: 'default' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  await world.clock.advance(60_000);
}

interface Case {
  readonly text: string;
  readonly says: string;
  readonly confirmed?: readonly string[];
  readonly nodes?: readonly string[];
  readonly prepare?: (world: OperatorWorld) => Promise<void>;
}

test.each<[string, Case]>([
  [
    'a rename with a pinned pod',
    {
      text: BASE.replace('w-1:', 'attic:') + LABEL,
      confirmed: ['rename:attic'],
      prepare: pinPod,
      says: 'pods are pinned',
    },
  ],
  [
    'a reboot that costs etcd its quorum',
    {
      text: `${BASE}${LABEL}patches: [{ machine: { env: { GODEBUG: x } } }]`,
      confirmed: ['reboot:cp-1'],
      says: 'of its 2 members for quorum',
    },
  ],
  [
    'a move to the address of a machine outside the file',
    {
      text: BASE.replace('10.0.4.21', '10.0.4.22') + LABEL,
      confirmed: ['move:w-1'],
      says: 'another machine has the address',
    },
  ],
  [
    'a Kubernetes minor on one of two control planes',
    { text: BASE.replace('v1.33.6', 'v1.34.1'), nodes: ['cp-1'], says: 'the API server on cp-2 is older' },
  ],
  [
    'values of the CNI that name a missing link',
    { text: BASE.replace('cilium', '{ cilium: { values: { devices: [wg7] } } }'), says: '`devices` lists wg7' },
  ],
])('%s', async (_, { text, says, confirmed = [], nodes, prepare }) => {
  const world = await edited(text, { confirmed }, running);
  await prepare?.(world);
  const before = world.changes();
  const work = nodes === undefined ? {} : { nodes: new Set(nodes) };

  const { plan } = await world.using((opened) => opened.plan(work, signal));
  const result = await world.using((opened) => opened.run(operations.apply(work), {}, signal));

  expect([plan.steps, isEmpty(plan)]).toEqual([[], false]);
  expect(plan.findings.find(({ stops }) => stops !== undefined)?.message).toContain(says);
  expect(result).toMatchObject({ exit: 4, outcomes: [], message: expect.stringContaining(says) });
  expect(result.hint).not.toContain('accept');
  expect(world.changes()).toEqual(before);
});

test('the consent that the finding names brings the rename back into the plan', async () => {
  const world = await edited(
    BASE.replace('w-1:', 'attic:'),
    { confirmed: ['rename:attic', 'orphan:attic/pods'] },
    running,
  );
  await pinPod(world);

  const { steps, findings } = (await world.plan()).plan;

  expect(steps.map(({ id }) => id)).toContain('rename-node/attic');
  expect(findings.map(({ message }) => message).filter((message) => message.includes('default/db'))).toEqual([
    expect.stringContaining('bound to the name w-1, and stays down after the rename'),
  ]);
});

test('status still counts the steps of a refused plan as drift', async () => {
  const world = await edited(BASE.replace('cilium', '{ cilium: { values: { devices: [wg7] } } }'), {}, running);

  expect((await world.status()).plan.steps.map(({ id }) => id)).toContain('install-addon/cni');
});
