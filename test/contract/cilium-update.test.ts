/** An update of Cilium on simulated machines: what happens before the first agent is replaced, and what is checked afterwards. */
import { expect, test } from 'vitest';
import { once } from '../../src/base/once.ts';
import { readHelmHistory } from '../../src/kubernetes/helm-releases.ts';
import { fileOf } from '../support/cluster-shape.ts';
import { broughtUp } from '../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../support/example-world.ts';

const { signal } = new AbortController();

const file = (version: string, values = 'gatewayAPI: { enabled: true }'): string =>
  fileOf({ controlPlanes: 1, workers: 1, network: { kubeProxy: false } }).replace(
    'network:\n',
    `$&  cni: { cilium: { version: "${version}", values: { ${values} } } }\n`,
  );
const running = once(() => broughtUp(file('1.19.6')));
const edited = async (text: string, options: WorldOptions = {}): Promise<OperatorWorld> =>
  operatorWorld(text, { inside: (await running())(), ...options });

async function revisions(world: OperatorWorld): Promise<number> {
  const place = { name: 'cilium', namespace: 'kube-system' };
  return (await world.withKubernetes(({ objects }) => readHelmHistory(objects, place, { signal }))).length;
}

test('an image that one node cannot pull stops a new version before Helm runs, and no change of a value', async () => {
  const world = await edited(file('1.19.7'));
  world.simulation.fault('w-1', { kind: 'image-missing', image: 'example.org/cilium' });

  const result = await world.apply();

  expect(result.message).toContain('w-1 cannot pull example.org/cilium:simulated1.19.7');
  expect(await revisions(world)).toBe(1);
  const changed = await (await operatorWorld(file('1.19.6', 'MTU: 1400'), { inside: world })).apply();
  expect(changed.exit, changed.message).toBe(0);
});
