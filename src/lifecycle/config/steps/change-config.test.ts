import { expect, test } from 'vitest';
import { smallCluster } from '../../../../test/support/small-cluster.ts';
import { smallImage, SmallWorld } from '../../../../test/support/small-world.ts';
import { createVirtualClock } from '../../../sim/virtual-clock.ts';
import { read } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import {
  away,
  NOT_READY,
  READY,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
} from '../../../../test/support/step-table.ts';
import { createDigest } from '../../../observe/machine-config/digest.ts';
import { planCluster } from '../../apply/planner.ts';
import { changeConfig } from './change-config.ts';
import type { LaggingComponent } from '../../../observe/facts/not-in-effect.ts';

const SYSCTL: ConfigDifference = {
  document: 'v1alpha1',
  path: 'machine.sysctls.vm.max_map_count',
  change: 'changed',
  from: '1',
  to: '2',
  place: 'p1',
};

function config(...differences: readonly ConfigDifference[]) {
  return { config: read({ digest: 'a', wantedDigest: 'b', differences }, 'test') };
}

function late(...parts: readonly LaggingComponent[]) {
  return { notInEffect: read(parts, 'test') };
}

const OLD_VALUE = late({ part: 'sysctl vm.max_map_count', parameter: 'vm.max_map_count', why: 'it is 1, not 2' });
const OLD_KUBELET = late({ part: 'kubelet', why: 'it still runs as before the change' });
const args = { changes: ['machine.sysctls.vm.max_map_count = 2'], places: ['p1'], restarts: [] };

testJudge(changeConfig, args, [
  ['it is away', seen(away('cp-1')), 'pending', 'cp-1 to answer'],
  [
    'it runs the old config',
    seen(secure('cp-1', RUNNING, config(SYSCTL), late())),
    'pending',
    'to take machine.sysctls',
  ],
  [
    'the value is stored, and the kernel has the old one',
    seen(secure('cp-1', config(), OLD_VALUE)),
    'pending',
    'it is 1, not 2',
  ],
  [
    'its own sysctl lags after the call',
    seen(secure('cp-1', config(), OLD_VALUE)),
    'pending',
    'it is 1, not 2',
    { before: seen(secure('cp-1', config(SYSCTL))) },
  ],
  [
    'an unrelated sysctl lags',
    seen(secure('cp-1', config(), OLD_VALUE)),
    'done',
    'in effect',
    { before: seen(secure('cp-1', config({ ...SYSCTL, path: 'machine.sysctls.vm.swappiness' }))) },
  ],
  ['an unrelated component lags', seen(secure('cp-1', config(), OLD_KUBELET)), 'done', 'in effect'],
  [
    'another setting differs still',
    seen(secure('cp-1', config({ ...SYSCTL, place: 'p2' }), late())),
    'done',
    'in effect',
  ],
]);

testJudge(changeConfig, { ...args, restarts: ['kubelet'] }, [
  ['the kubelet runs as before', seen(secure('cp-1', config(), OLD_KUBELET, READY)), 'pending', 'still runs as before'],
  ['its Node is not Ready', seen(secure('cp-1', config(), late(), NOT_READY)), 'pending', 'to be Ready'],
  ['every component has the change', seen(secure('cp-1', config(), late(), READY)), 'done', 'in effect'],
  [
    'the change is too recent to be in effect',
    seen(secure('cp-1', config(), late(), READY)),
    'pending',
    'to apply its new config',
    { before: seen(secure('cp-1')), accepted: 1 },
  ],
]);

testAdmit(changeConfig, args, [
  ['it reboots', seen(secure('cp-1', stage('rebooting'))), 'to be running'],
  ['its boot is stuck, and the change may fix it', seen(secure('cp-1', stage('booting'))), 'go'],
  ['it runs', seen(secure('cp-1', RUNNING)), 'go'],
]);

test.each([
  ['v1alpha1', 'machine.nodeTaints.gpu', ['cp-1']],
  ['v1alpha1', 'machine.kubelet.extraConfig.registerWithTaints[0].key', []],
  ['KubeNodeConfig', 'taints.gpu', ['cp-1']],
  ['KubeNodeConfig', 'labels.gpu', ['cp-1', 'w-1']],
])('%s %s is sent to %j: a worker may not change its own taints', async (document, path, sentTo) => {
  const cluster = smallCluster({ controlPlanes: 1, workers: 1 });
  const world = new SmallWorld(cluster, createVirtualClock());
  world.grow(smallImage('a', 'v1.14.1'));
  const names = ['cp-1', 'w-1'];
  const seen = await world.observe({ nodes: names, facts: [], kubernetes: true }, new AbortController().signal);
  const difference: ConfigDifference = {
    document,
    path,
    change: 'added',
    to: 'x',
    place: 'p',
    effect: { kind: 'live' },
  };
  const nodeDrift = read([], 'test');
  const nodes = seen.nodes.map((node) => ({ ...node, facts: { ...node.facts, ...config(difference), nodeDrift } }));

  const { steps, differences } = planCluster({
    cluster,
    rendered: new Map(names.map((name) => [name, { config: '' }])),
    observation: { ...seen, nodes },
    now: 0,
    digest: createDigest('test'),
  });

  expect(steps.map(({ node }) => node)).toEqual(sentTo);
  expect(differences.map(({ node, why }) => [node, /only when it registers.*already has/.test(why)])).toEqual(
    names.filter((name) => !sentTo.includes(name)).map((name) => [name, true]),
  );
});

test.each([
  ['no canary', undefined, ['cp-2', 'cp-3', 'cp-1', 'w-1', 'w-2']],
  ['a worker as canary', 'w-2', ['w-2', 'cp-2', 'cp-3', 'cp-1', 'w-1']],
  ['the owner of the VIP as canary', 'cp-1', ['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2']],
])(
  'with %s, steps with and without a restart keep to one order, and none waits for itself',
  async (_, canary, order) => {
    const small = smallCluster({ controlPlanes: 3, workers: 2 });
    const cluster = {
      ...small,
      network: { ...small.network, vip: '10.0.4.100' },
      limits: { ...small.limits, ...(canary === undefined ? {} : { canary }) },
    };
    const world = new SmallWorld(cluster, createVirtualClock());
    world.grow(smallImage('a', 'v1.14.1'));
    const names = cluster.nodes.map(({ name }) => name);
    const all = await world.observe({ nodes: names, facts: [], kubernetes: true }, new AbortController().signal);
    const nodes = all.nodes.map((node) => {
      const isLive = node.node === 'cp-2';
      const effect = isLive ? ({ kind: 'live' } as const) : ({ kind: 'restart', services: ['kubelet'] } as const);
      const addresses = node.node === 'cp-1' ? read(['10.0.4.101/24', '10.0.4.100/32'], 'test') : node.facts.addresses;
      return { ...node, facts: { ...node.facts, ...config({ ...SYSCTL, effect }), addresses } };
    });

    const { steps } = planCluster({
      cluster,
      rendered: new Map(names.map((name) => [name, { config: '' }])),
      observation: { ...all, nodes },
      now: 0,
      digest: createDigest('test'),
    });

    const changes = steps.filter(({ kind }) => kind === 'change-config');
    expect(changes.map(({ node }) => node)).toEqual(order);

    for (const [index, { waitsFor }] of steps.entries()) {
      const before = steps.slice(0, index).map(({ id }) => id);
      expect(before).toEqual(expect.arrayContaining([...waitsFor]));
    }
  },
);
