/** The changed settings of a Kubernetes component travel with its image. */
import { describe, expect, test } from 'vitest';
import { extraArgsIn, kubernetesImages } from '../../../../src/observe/machine-config/kubernetes-images.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { withoutReverts } from '../../../support/without-reverts.ts';

function file(talos: string, kubernetes: string, ...patches: object[]): string {
  const text = fileOf({ controlPlanes: 1, talos, nodes: { 'cp-1': { patches } } });
  return text.replace(/kubernetes: .*/, `kubernetes: ${kubernetes}`);
}

const server = (extraArgs: object, more = {}) => ({ cluster: { apiServer: { extraArgs, ...more } } });
const serves = (version: string) => server({ 'runtime-config': `api/beta=true,scheduling.k8s.io/${version}=true` });

async function edited(before: string, after: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const first = await operatorWorld(before);
  expect((await first.apply()).exit).toBe(0);
  return operatorWorld(after, { inside: first, ...options });
}

/** Runs `apply`, and gives each state of a component's version and argument that the node had. */
async function statesOf(world: OperatorWorld, component: string, argument: string): Promise<string[]> {
  const states = new Set<string>();
  const note = (): void => {
    const config = world.simulation.view('cp-1').run?.config?.text;
    if (config === undefined) return;
    const minor = /:v(1\.\d+)/.exec(kubernetesImages(config).get(component) ?? '')?.[1];
    states.add(`${minor} ${String(extraArgsIn(config, component)[argument] ?? '-')}`);
  };
  note();
  world.simulation.onChange(note);
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });

  return [...states];
}

test('a value that only the new version accepts replaces one that only the old accepts', async () => {
  const world = await edited(
    file('v1.14.1', 'v1.36.3', serves('v1alpha2')),
    file('v1.14.1', 'v1.37.3', serves('v1alpha3')),
  );

  expect(await statesOf(world, 'kube-apiserver', 'runtime-config')).toEqual([
    '1.36 api/beta=true,scheduling.k8s.io/v1alpha2=true',
    '1.37 api/beta=true,scheduling.k8s.io/v1alpha3=true',
  ]);
});

test.each(['v1.13.9', 'v1.14.1'])(
  'from Talos %s, an old value leaves with the first image that refuses it, and the new one comes last',
  async (talos) => {
    const world = await edited(
      file(talos, 'v1.34.1', serves('v1alpha1')),
      file('v1.14.1', 'v1.37.3', serves('v1alpha3')),
      {
        confirmed: ['reboot:cp-1'],
      },
    );

    expect(await statesOf(world, 'kube-apiserver', 'runtime-config')).toEqual([
      '1.34 api/beta=true,scheduling.k8s.io/v1alpha1=true',
      '1.35 api/beta=true,scheduling.k8s.io/v1alpha1=true',
      '1.36 api/beta=true',
      '1.37 api/beta=true,scheduling.k8s.io/v1alpha3=true',
    ]);
  },
);

const MOUNT = { source: '/var/extra', destination: '/var/extra', type: 'bind', options: ['bind'] };
const V = { extraArgs: { v: '3' } };

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => {
  test.each([
    ['kube-apiserver', '', { cluster: { apiServer: V } }],
    ['kube-controller-manager', '', { cluster: { controllerManager: V } }],
    ['kube-scheduler', '', { cluster: { scheduler: V } }],
    ['kubelet', '', { machine: { kubelet: V } }],
    ['kubelet', ' beside a mount', { machine: { kubelet: { ...V, extraMounts: [MOUNT] } } }],
  ])('an argument of %s%s comes with the last image, and goes with it', async (component, _, patch) => {
    const added = await edited(file(talos, 'v1.33.4'), file(talos, 'v1.35.4', patch));
    expect(await statesOf(added, component, 'v')).toEqual(['1.33 -', '1.34 -', '1.35 3']);

    const removed = await operatorWorld(file(talos, 'v1.36.3'), { inside: added });
    expect(await statesOf(removed, component, 'v')).toEqual(['1.35 3', '1.36 -']);
  });
});

test.each(['v1.13.9', 'v1.14.1'])('on Talos %s, an argument of kube-proxy comes with the last image', async (talos) => {
  const world = await edited(file(talos, 'v1.33.4'), file(talos, 'v1.35.4', { cluster: { proxy: V } }), {
    confirmed: ['sync:manifests'],
  });

  expect(await statesOf(world, 'kube-proxy', 'v')).toEqual(['1.33 -', '1.34 -', '1.35 3']);
});

test('the upgrade waits for the reboot that writes the file of a new argument', async () => {
  const patches = [
    server(
      { 'tracing-config-file': '/etc/tracing/config.yaml' },
      { extraVolumes: [{ hostPath: '/var/tracing', mountPath: '/etc/tracing' }] },
    ),
    { machine: { files: [{ path: '/var/tracing/config.yaml', op: 'create', content: 'a: b\n' }] } },
  ];
  const after = file('v1.13.9', 'v1.36.3', ...patches);
  const world = await edited(file('v1.13.9', 'v1.35.4'), after);

  const held = await world.apply();

  expect([held.exit, held.outcomes]).toEqual([2, []]);
  expect(held.plan?.findings.map(({ rule }) => rule)).toContain('kubernetes-waits-for-file');

  const result = await (await operatorWorld(after, { inside: world, confirmed: ['reboot:cp-1'] })).apply();
  const order = result.outcomes.map(({ step }) => step.id).filter((id) => /^(reboot|upgrade|change)/.test(id));

  expect(result.exit, result.message).toBe(0);
  expect(order.slice(0, 2)).toEqual(['reboot-for-config/cp-1', 'upgrade-kubernetes/cp-1/kube-apiserver']);
});

test('a file that an old argument names stays as long as the argument', async () => {
  const patches = [
    { apiVersion: 'v1alpha1', kind: 'EtcFileConfig', name: 'pods.conf', mode: 0o644, contents: 'a: b\n' },
    { machine: { kubelet: { extraArgs: { 'resolv-conf': '/etc/pods.conf' } } } },
  ];
  const world = await edited(file('v1.14.1', 'v1.35.4', ...patches), file('v1.14.1', 'v1.36.3'));

  const { plan } = await world.plan();

  expect(plan.steps.map(({ kind }) => kind)).not.toContain('change-config');
  expect((await world.apply()).exit).toBe(0);
  expect(await activeText(world, 'cp-1')).not.toContain('pods.conf');
});

test.each([
  ['kube-apiserver', 'event-ttl', ['soon', '2h'], (extraArgs: object) => server(extraArgs)],
  ['kubelet', 'max-pods', ['many', '120'], (extraArgs: object) => ({ machine: { kubelet: { extraArgs } } })],
])('the repair of %s waits for no upgrade', async (component, name, [bad, good], patchOf) => {
  const broken = await edited(
    file('v1.14.1', 'v1.35.4'),
    withoutReverts(file('v1.14.1', 'v1.35.4', patchOf({ [name]: bad }))),
  );
  expect((await broken.apply()).exit).not.toBe(0);

  const world = await operatorWorld(file('v1.14.1', 'v1.36.3', patchOf({ [name]: good })), { inside: broken });

  expect(await statesOf(world, component, name)).toEqual([`1.35 ${bad}`, `1.35 ${good}`, `1.36 ${good}`]);
});
