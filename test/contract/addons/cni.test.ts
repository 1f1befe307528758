/** The CNI of the cluster file on simulated machines: installed, left as it is, or refused, as the user sees it. */
import { expect, test } from 'vitest';
import { IchorError } from '../../../src/base/errors.ts';
import { subplanForNodes } from '../../../src/lifecycle/core/plan/plan.ts';
import { parseObjectPath } from '../../../src/sim/cluster/kinds.ts';
import { isDeleting } from '../../../src/sim/cluster/workloads.ts';
import { writeObject } from '../../../src/sim/cluster/written-objects.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: CNI }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
`;

const withCni = (cni: string, options?: WorldOptions): Promise<OperatorWorld> =>
  operatorWorld(SPEC.replace('CNI', cni), options);

/** As a person with kubectl would put it there. */
function agent(name: string): object {
  const labels = { app: name };
  const volumes = [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }];
  const spec = { containers: [{ name, image: `${name}:1` }], volumes };
  return { metadata: { name }, spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } } };
}

test.each(['cilium', 'calico'])(
  '`cni: %s` ends with every node Ready, and there is nothing left to do',
  async (cni) => {
    const world = await withCni(cni);
    const { plan: before } = await world.plan();
    const result = await world.apply();
    const { plan, observation } = await world.plan();

    expect(before.steps.map(({ id }) => id)).toContain('install-addon/cni');
    expect(result.exit, result.message).toBe(0);
    expect(world.events).toContainEqual(
      expect.objectContaining({
        kind: 'step-done',
        step: 'try-addon/cni',
        evidence: 'pods reach one another over TCP: tried on cp-1, w-1',
      }),
    );

    // Their last seconds may still run.
    const left = Object.entries(Object.values(world.simulation.world().clusters)[0]?.kubernetes.written ?? {});
    expect(left.filter(([name, object]) => name.includes('ichor-test') && !isDeleting(object))).toEqual([]);
    expect(result.conditions.filter(({ state }) => !['succeeded', 'skipped'].includes(state))).toEqual([]);
    expect(plan.steps).toEqual([]);
    expect(observation.platform).toMatchObject({
      value: { networkAgents: [{ product: cni, isReady: true, owner: 'Ichor (cni)' }] },
    });
  },
  600_000,
);

test('a CNI that somebody else has installed is taken as it is, and another one is refused', async () => {
  const none = await withCni('none');
  await none.apply();
  const path = parseObjectPath('/apis/apps/v1/namespaces/kube-system/daemonsets/cilium');
  none.simulation.act('cp-1', (turn) => path && writeObject(turn, path, JSON.stringify(agent('cilium'))));
  await none.clock.advance(60_000);

  const kept = await (await withCni('cilium', { inside: none })).plan();
  const refused = await (await withCni('calico', { inside: none })).apply();

  expect(kept.plan.steps).toEqual([]);
  expect(kept.observation.platform).toMatchObject({
    value: { addons: [], networkAgents: [{ owner: 'somebody else (kubectl)' }] },
  });
  expect(refused).toMatchObject({
    exit: 4,
    message: expect.stringContaining('the cluster runs cilium (DaemonSet kube-system/cilium'),
    hint: expect.stringContaining('does not replace the CNI of a running cluster'),
  });
}, 600_000);

test('a link that the values of the CNI name must be on every node, before anything is applied', async () => {
  const world = await withCni('{ cilium: { values: { devices: [wg7] } } }');
  const result = await world.apply();

  expect(result).toMatchObject({ exit: 4, message: expect.stringMatching(/`devices` lists wg7, and cp-1 has \w+/) });
  const { platform } = (await world.plan()).observation;
  expect(platform).toMatchObject({ value: { addons: [], networkAgents: [] } });
}, 600_000);

test('a run that is stopped in the middle of the installation is finished by the next one', async () => {
  const stop = new AbortController();
  const first = await withCni('cilium', {
    onEvent: (event) => {
      if (event.step === 'install-addon/cni' && event.kind === 'step-progress') stop.abort();
    },
  });
  const stopped = await first.apply(stop.signal);
  const result = await (await withCni('cilium', { inside: first })).apply();

  expect(stopped.exit).toBe(130);
  expect(result.exit, result.message).toBe(0);
}, 600_000);

test('without Helm a pod installs Cilium, also where no kubelet serves logs before the pod network runs', async () => {
  const helm = (): Promise<never> => Promise.reject(new IchorError('not-found', 'there is no helm'));
  const text = `${SPEC.replace('CNI', '{ cilium: { values: { gatewayAPI: { enabled: true } } } }')}features: { metrics-server: { install: true } }\n`;
  const world = await operatorWorld(text, { addonSources: { helm } });
  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect(JSON.stringify(world.events)).toContain('a pod in the cluster runs `helm upgrade`');
  expect(JSON.stringify(world.events)).toContain('Cilium gets no GatewayClass');
}, 600_000);

test('Calico is changed over the defaults of its operator, and not at all over a pool that a person has added', async () => {
  const calico = (version: string, inside: OperatorWorld): Promise<OperatorWorld> =>
    withCni(`{ calico: { version: ${version} } }`, { inside });
  const first = await withCni('calico');
  await first.apply();
  const changed = await (await calico('3.32.2', first)).apply();
  const place = { apiVersion: 'operator.tigera.io/v1', plural: 'installations', name: 'default' };
  const spec = { calicoNetwork: { ipPools: [{ cidr: '10.244.0.0/16' }, { cidr: '10.245.0.0/16' }] } };
  const edited = { apiVersion: place.apiVersion, kind: 'Installation', metadata: { name: 'default' }, spec };
  await first.withKubernetes(({ objects }) => objects.apply(place, edited, { manager: 'kubectl', force: true }));
  const refused = await (await calico('3.32.3', first)).apply();
  const { plan } = await (await calico('3.32.2', first)).plan();

  expect(changed.exit, changed.message).toBe(0);
  expect(refused).toMatchObject({ exit: 4, message: expect.stringContaining('.spec.calicoNetwork.ipPools') });
  expect(plan.steps.map(({ id }) => id)).toEqual(['probe-pods/after']);
}, 600_000);

/** Otherwise a second node brings a second operator, which is an update. */
const PINNED = '{ cilium: { values: { operator: { replicas: 1 } } } }';

test.each([
  ['Ichor', PINNED, ['install-addon/cni', 'try-addon/cni']],
  ['somebody else', 'none', ['install-addon/cni']],
])(
  'a new worker waits for the Cilium that %s has installed, and the plan has all steps of the run',
  async (_, cni, expected) => {
    const small = await operatorWorld(SPEC.replace('CNI', PINNED));
    const alone = SPEC.replace(/ {2}w-1:.*\n/, 'scheduling: true\n');
    await (await operatorWorld(alone.replace('CNI', cni), { inside: small })).apply();
    const path = parseObjectPath('/apis/apps/v1/namespaces/kube-system/daemonsets/cilium');
    if (cni === 'none')
      small.simulation.act('cp-1', (turn) => path && writeObject(turn, path, JSON.stringify(agent('cilium'))));
    await small.clock.advance(60_000);
    const grown = await operatorWorld(`${SPEC.replace('CNI', PINNED)}scheduling: true\n`, { inside: small });
    const { plan } = await grown.plan();
    const result = await grown.apply();
    const ids = plan.steps.map(({ id }) => id);
    const ran = grown.events.flatMap((event) => (event.kind === 'step-done' ? (event.step ?? []) : []));

    expect(result.exit, result.message).toBe(0);
    expect(ids.filter((id) => id.includes('addon'))).toEqual(expected);
    expect(subplanForNodes(plan, new Set(['cp-1'])).steps).toEqual([]);
    expect(ids).toEqual(expect.arrayContaining(ran));
    expect(JSON.stringify(grown.events)).toContain('wait until Cilium is ready');
    expect(JSON.stringify(grown.events)).not.toMatch(/(install|update) Cilium/);
  },
  600_000,
);
