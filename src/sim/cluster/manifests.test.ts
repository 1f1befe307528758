import { expect, test } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { applyConfiguration } from '../machine/apply.ts';
import { bootstrap } from '../machine/etcd.ts';
import { createSimulation } from '../simulation.ts';
import { createVirtualClock } from '../virtual-clock.ts';
import type { ClusterSnapshot, KubernetesObject } from './objects.ts';
import { storedObjects } from './manifests.ts';
import { podObjects } from './system-pods.ts';

const MANIFEST = [
  '  inlineManifests:',
  '    - name: kata',
  '      contents: "{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: kata}, handler: HANDLER}"',
  '',
].join('\n');

test('an inline manifest creates its object once; editing or removing the manifest leaves the object unchanged', async () => {
  const clock = createVirtualClock();
  const cluster = await makeCluster('https://10.0.4.101:6443');
  const simulation = createSimulation({ clock, seed: 'manifests', machines: [makeMachine(1)] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  const apply = (extra: string, kubernetes = 'v1.36.3'): void => {
    const text = makeConfig(cluster, { role: 'controlplane', hostname: 'node-1', extra }).replaceAll(
      'v1.36.3',
      kubernetes,
    );
    const request = { text, mode: 'auto', isDryRun: false } as const;
    simulation.act('m1', (turn) => applyConfiguration(turn, request, simulation.validator));
  };
  const moment = (): ClusterSnapshot => {
    const [state] = Object.values(simulation.world().clusters);
    if (state === undefined) throw new Error('there is no cluster');
    return { world: simulation.world(), cluster: state, now: clock.now(), latencies: simulation.latencies };
  };
  const handlers = (): unknown[] => storedObjects(moment(), 'RuntimeClass').map((object) => object['handler']);
  const configVersion = (): unknown => podObjects(moment()).find(isApiServer)?.metadata['annotations'];

  apply(MANIFEST.replace('HANDLER', 'first'));
  await clock.advance(150_000);
  simulation.act('m1', (turn) => bootstrap(turn, { recoverEtcd: false }));
  await clock.advance(180_000);
  const seen = [handlers()];
  const before = configVersion();
  apply(MANIFEST.replace('HANDLER', 'second'));
  await clock.advance(10_000);
  seen.push(handlers());
  const same = configVersion();
  apply('', 'v1.36.4');
  await clock.advance(10_000);
  seen.push(handlers());

  expect(seen).toEqual([['first'], ['first'], ['first']]);
  expect(same).toEqual(before);
  expect(configVersion()).not.toEqual(before);
});

function isApiServer({ metadata }: KubernetesObject): boolean {
  return metadata.labels?.['k8s-app'] === 'kube-apiserver';
}
