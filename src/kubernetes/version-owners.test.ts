import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import type { LiveObject } from './port.ts';
import { readVersionOwners } from './version-owners.ts';

const TUPPR = 'tuppr.home-operations.com';
const nodes = [
  { metadata: { name: 'a', labels: { os: 'v1', 'plan.upgrade.cattle.io/x': 'hash' } } },
  { metadata: { name: 'b', labels: { os: 'v1', gpu: 'yes' }, annotations: { [`${TUPPR}/version`]: 'v2' } } },
];
const deployments = ['tuppr', 'system-upgrade-controller'].map((name) => ({ metadata: { name } }));
const talos = (status: object, spec = {}, annotations = {}) => ({
  talosupgrades: [{ metadata: { name: 'x', annotations }, spec: { talos: { version: 'v1' }, ...spec }, status }],
});
const plan = (args: string, status = {}, nodeSelector = {}) => ({
  plans: [
    {
      metadata: { name: 'x' },
      spec: { version: 'v1', nodeSelector, upgrade: { image: 'talosctl', args: [args] } },
      status: { latestHash: 'hash', ...status },
    },
  ],
});
const between = { phase: 'Pending', completedNodes: ['a'] };

test.each([
  ['tuppr at rest', talos({ phase: 'Completed' }), 'Talos a,v1,b,v2'],
  ['tuppr before its window', talos({ phase: 'MaintenanceWindow' }), 'Talos a,v1,b,v2'],
  ['tuppr with a selector', talos({}, { nodeSelector: { matchLabels: { gpu: 'yes' } } }), 'Talos b,v2'],
  ['a failed tuppr', talos({ phase: 'Failed' }), 'Talos'],
  ['tuppr at work', talos({ phase: 'Rebooting', currentNode: 'a' }), 'Talos a,v1,b,v2 Rebooting a'],
  ['tuppr between two nodes', talos(between), 'Talos a,v1,b,v2 Pending'],
  ['a suspended tuppr', talos(between, {}, { [`${TUPPR}/suspend`]: '' }), 'Talos a,v1,b,v2'],
  ['a removed tuppr', { ...talos({ phase: 'Rebooting' }), deployments: [] }, ''],
  ['a Plan that is done on one node', plan('upgrade'), 'Talos b,v1'],
  [
    'a Plan for other versions',
    plan('upgrade', {}, { matchExpressions: [{ key: 'os', operator: 'NotIn', values: ['v1'] }] }),
    'Talos b,v1',
  ],
  ['a Plan at work', plan('upgrade-k8s', { applying: ['b'] }), 'Kubernetes a,v1,b,v1 applying to b'],
  ['a Plan that upgrades nothing', plan('health'), ''],
])('%s is read with its versions and its activity', async (_, objects, expected) => {
  const all: Record<string, readonly object[]> = { nodes, deployments, ...objects };
  const owners = await readVersionOwners(
    { ...EMPTY_KUBERNETES.objects, list: async ({ plural }) => (all[plural] ?? []) as LiveObject[] },
    {},
  );

  expect(
    owners
      .map(({ product, enforced, activity }) => [product, Object.entries(enforced).join(), activity].join(' ').trim())
      .join(),
  ).toBe(expected);
});
