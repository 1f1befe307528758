/** An update of Cilium on simulated machines: what happens before the first agent is replaced, and what is checked afterwards. */
import { expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { readHelmHistory } from '../../../src/kubernetes/helm-releases.ts';
import type { Manifest } from '../../../src/kubernetes/port.ts';
import { parseObjectPath } from '../../../src/sim/cluster/kinds.ts';
import { definition } from '../../../src/sim/cluster/stand-ins.ts';
import { deleteObject, write } from '../../../src/sim/cluster/written-objects.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { broughtUp } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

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

test.each([
  ['1.20.0', [expect.stringMatching(/docs\.cilium\.io\/en\/v1\.20\/.*upgradeCompatibility.*"1\.19"/)]],
  ['1.19.7', []],
  ['1.18.12', []],
])('only the plan of a newer minor names the upgrade notes: %s', async (version, expected) => {
  const { plan } = await (await edited(file(version))).plan();

  const notes = plan.findings.filter(({ rule }) => rule === 'addon-upgrade-notes');
  expect(notes.map(({ message, hint }) => `${message} ${hint}`)).toEqual(expected);
});

const GROUP = 'gateway.networking.k8s.io';
const CORE = ['v1/GatewayClass', 'v1/Gateway', 'v1/HTTPRoute', 'v1/GRPCRoute'];
const OLD_CRDS = [...CORE, 'v1beta1/ReferenceGrant'];
const NEW_CRDS = [...CORE, 'v1/ReferenceGrant', 'v1/TLSRoute', 'v1/BackendTLSPolicy'];
const CLASS = { apiVersion: `${GROUP}/v1`, plural: 'gatewayclasses', name: 'cilium' };
const statusOf = (status: string) => ({ conditions: [{ type: 'Accepted', status }] });

async function installGatewayApi(world: OperatorWorld, kinds: readonly string[], accepted = 'True'): Promise<void> {
  const how = { manager: 'kubectl', force: true };
  for (const [version, kind = ''] of kinds.map((one) => one.split('/'))) {
    const plural = kind === 'GatewayClass' ? CLASS.plural : undefined;
    const crd = definition(`${GROUP}/${version}`, kind, 'Cluster', plural) as Manifest;
    const place = { apiVersion: crd.apiVersion, plural: 'customresourcedefinitions', name: crd.metadata.name };
    await world.withKubernetes(({ objects }) => objects.apply(place, crd, how));
  }

  await world.clock.advance(5_000);
  const spec = { controllerName: 'io.cilium/gateway-controller' };
  const object = { apiVersion: CLASS.apiVersion, kind: 'GatewayClass', metadata: { name: CLASS.name }, spec };
  await world.withKubernetes(({ objects }) => objects.apply(CLASS, object, how));
  setAccepted(world, accepted);
}

function setAccepted({ simulation }: OperatorWorld, status: string): void {
  const kind = { ...CLASS, kind: 'GatewayClass', isNamespaced: false, short: [] };
  const body = JSON.stringify({ status: statusOf(status) });
  simulation.act('cp-1', (turn) =>
    write(turn, { kind, name: CLASS.name }, { how: 'merge', manager: 'operator', body }),
  );
}

test('old Gateway API CRDs stop an update to 1.20 before its first step, and new ones let it pass', async () => {
  const world = await edited(file('1.20.0'));
  await installGatewayApi(world, OLD_CRDS);

  expect(await world.apply()).toMatchObject({
    exit: 4,
    outcomes: [],
    message: expect.stringContaining('lack TLSRoute v1, ReferenceGrant v1, BackendTLSPolicy v1'),
  });

  await installGatewayApi(world, NEW_CRDS);
  const result = await world.apply();
  expect(result.exit, result.message).toBe(0);
});

test('the step checks the CRDs again, since they may change after the plan', async () => {
  const world: OperatorWorld = await edited(file('1.20.0'), {
    onEvent: ({ step, kind }) => {
      const path = parseObjectPath(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/tlsroutes.${GROUP}`);
      if (step === 'install-addon/cni' && kind === 'step-progress' && path !== undefined)
        world.simulation.act('cp-1', (turn) => deleteObject(turn, path));
    },
  });
  await installGatewayApi(world, NEW_CRDS);

  expect(await world.apply()).toMatchObject({ exit: 4, message: expect.stringContaining('lack TLSRoute v1') });
  expect(await revisions(world)).toBe(1);
});

test.each([
  ['a patch release', file('1.19.7'), CORE],
  ['1.20 without Gateway API', file('1.20.0', ''), OLD_CRDS],
])('CRDs do not stop an update that needs nothing new: %s', async (_, text, kinds) => {
  const world = await edited(text);
  await installGatewayApi(world, kinds);

  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
});

test.each([
  ['True', true],
  ['Unknown', false],
])(
  'a GatewayClass with Accepted=%s before the update, and False after it, fails the run: %s',
  async (before, fails) => {
    const world: OperatorWorld = await edited(file('1.19.7'), {
      onEvent: ({ step, kind }) => {
        if (step === 'install-addon/cni' && kind === 'step-done') setAccepted(world, 'False');
      },
    });
    await installGatewayApi(world, OLD_CRDS, before);

    const { exit, message = '' } = await world.apply();

    expect([exit !== 0, message.includes('no longer accepts the GatewayClass cilium')]).toEqual([fails, fails]);
  },
);
