/** A new image boots with the settings that belong to it, whoever wrote them. */
import { describe, expect, test } from 'vitest';
import { convergeUnattended } from '../../../../src/lifecycle/apply/converge-operation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { configValues } from '../../../../src/talos/config-values.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { activeText, operatorWorld, submitByHand, type OperatorWorld } from '../../../support/example-world.ts';
import { withoutPin } from '../../../support/without-pin.ts';

const document = (kind: string, name: string, fields = {}) => ({ apiVersion: 'v1alpha1', kind, name, ...fields });
const MODULES = ['nvidia', 'nvidia_uvm', 'nvidia_drm', 'nvidia_modeset'];
const NVIDIA = ['nvidia-open-gpu-kernel-modules-production', 'nvidia-container-toolkit-production'];
const AS_FIELDS = { machine: { kernel: { modules: MODULES.map((name) => ({ name })) } } };
const AS_DOCUMENTS = MODULES.map((name) => document('KernelModuleConfig', name));
const SERVICE = document('ExtensionServiceConfig', 'tailscale', { environment: ['TS_AUTHKEY=tskey-auth-x'] });
const content = '[plugins."io.containerd.cri.v1.runtime".containerd]\ndefault_runtime_name = "nvidia"\n';
const RUNTIME = { machine: { files: [{ path: '/etc/cri/conf.d/20-customization.part', op: 'create', content }] } };
const ENV = { machine: { env: { A: 'b' } } };
const WINDOW = 'limits: { windows: [{ hours: "00:00-24:00", timezone: UTC }] }\n';

function file(talos: string, worker: object = {}, more = ''): string {
  const text = fileOf({ controlPlanes: 1, workers: 1, talos, nodes: { 'w-1': worker } });
  return text.replace(/kubernetes: .*/, 'kubernetes: v1.36.3') + more;
}

const withImage = (extensions: string[], ...patches: object[]) => ({ image: { extensions }, patches });

async function edited(before: string, after: string, options = {}): Promise<OperatorWorld> {
  const first = await operatorWorld(before);
  expect((await first.apply()).exit).toBe(0);
  return operatorWorld(after, { inside: first, ...options });
}

const changesOf = ({ steps }: Plan) => steps.filter(({ impact }) => impact !== 'none').map(({ id }) => id);
const { signal } = new AbortController();

test.each([
  ['a service document', 'v1.13.9', 'v1.13.9', withImage(['tailscale'], SERVICE)],
  ['a service document', 'v1.14.1', 'v1.14.1', withImage(['tailscale'], SERVICE)],
  ['a service document', 'v1.13.9', 'v1.14.1', withImage(['tailscale'], SERVICE)],
  ['modules as fields', 'v1.13.9', 'v1.13.9', withImage(NVIDIA, AS_FIELDS, RUNTIME)],
  ['modules as fields', 'v1.14.1', 'v1.14.1', withImage(NVIDIA, AS_FIELDS, RUNTIME)],
  ['modules as fields', 'v1.13.9', 'v1.14.1', withImage(NVIDIA, AS_FIELDS)],
  ['modules as documents', 'v1.14.1', 'v1.14.1', withImage(NVIDIA, ...AS_DOCUMENTS)],
  ['modules as documents', 'v1.13.9', 'v1.14.1', withImage(NVIDIA, ...AS_DOCUMENTS)],
])('an extension comes up with %s from a patch, from %s to %s', async (_, from, talos, worker) => {
  const world = await edited(file(from), file(talos, worker), { confirmed: ['reboot:cp-1'] });
  const began = world.clock.now();

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(world.clock.now() - began).toBeLessThan(30 * 60_000);
});

describe.each([
  ['v1.13.9', RUNTIME],
  ['v1.14.1', RUNTIME],
  ['v1.14.1', document('CRICustomizationConfig', 'nvidia', { content })],
])('a GPU worker on %s', (talos, runtime) => {
  const gpu = file(talos, withImage(NVIDIA, AS_FIELDS, runtime), WINDOW);

  test('loses its default runtime with the boot that loses the extension, and needs no consent', async () => {
    const world = await edited(gpu, file(talos));

    const { plan } = await world.plan();
    const result = await world.apply();

    expect([changesOf(plan), plan.consents, plan.differences]).toEqual([
      ['upgrade/w-1', 'match-image/w-1'],
      undefined,
      [],
    ]);
    expect(result.exit, result.message).toBe(0);
    expect(await activeText(world, 'w-1')).not.toContain('nvidia');
  });

  test('keeps the extension while the file keeps the default runtime', async () => {
    const world = await edited(gpu, file(talos, withImage([], AS_FIELDS, runtime)));

    const result = await world.apply();

    expect([result.exit, result.outcomes]).toEqual([4, []]);
    expect(result.message).toContain('default runtime');
    expect(result.plan?.findings.find(({ rule }) => rule === 'extensions-removed')?.message).toContain(
      'kernel module nvidia',
    );
  });
});

test('unattended, an image waits with the setting that belongs to it, and not with another', async () => {
  const world = await edited(file('v1.13.9', withImage(NVIDIA, AS_FIELDS, RUNTIME)), file('v1.13.9', {}, WINDOW));
  const run = (on: OperatorWorld) => on.using((opened) => opened.run(convergeUnattended('all', true), {}, signal));

  const held = await run(world);

  expect([held.exit, held.outcomes]).toEqual([2, []]);
  expect(held.message).toContain('belongs together');

  const worker = withImage([...NVIDIA, 'nvme-cli'], AS_FIELDS, RUNTIME, ENV);
  const next = await operatorWorld(file('v1.13.9', worker, WINDOW), { inside: world });
  const officialExtensions = worker.image.extensions.map((name) => `siderolabs/${name}`).toSorted();
  await submitByHand(next, { customization: { systemExtensions: { officialExtensions } } });
  const other = await run(next);

  expect(other.outcomes.map(({ step }) => step.id)).toContain('upgrade/w-1');
  expect(other.plan?.differences).toMatchObject([{ confirm: ['reboot:w-1'] }]);
});

test('a setting still needs its consent on a node that nothing else reboots', async () => {
  const world = await edited(
    file('v1.13.9'),
    file('v1.13.9', withImage(['nvme-cli']), `patches: [${JSON.stringify(ENV)}]\n`),
  );

  const result = await world.apply();

  expect(result.exit).toBe(2);
  expect(result.plan?.differences).toMatchObject([{ node: 'cp-1', confirm: ['reboot:cp-1'] }]);
});

test('a setting needs no consent beside a move, which reboots the node', async () => {
  const world = await edited(file('v1.13.9'), file('v1.13.9', { address: '10.0.4.150', patches: [ENV] }), {
    confirmed: ['move:w-1'],
  });

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.map(({ step }) => step.kind)).not.toContain('reboot-for-config');
});

test.each([
  ['a wipe of EPHEMERAL', { volumes: { EPHEMERAL: { maxSize: '12GiB' } } }, '', ['erase:w-1/EPHEMERAL']],
  ['a CNI migration', {}, '  cni: cilium\n', ['interrupt:pod-network', 'reboot:cp-1']],
])('a setting needs no consent beside %s, which reboots the node', async (_, worker, cni, confirmed) => {
  const after = file('v1.13.9', { ...worker, patches: [ENV] }).replace('  subnet:', `${cni}$&`);
  const world = await edited(file('v1.13.9'), after, { confirmed });

  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(result.outcomes.map(({ step }) => step.kind)).toContain(cni === '' ? 'relayout-node' : 'reboot-for-cni');
});

test('a setting waits for the reboot of a later stage', async () => {
  const at = (talos: string, kubernetes: string, worker = {}) => file(talos, worker).replace('v1.36.3', kubernetes);
  const world = await edited(at('v1.13.9', 'v1.31.1'), at('v1.14.1', 'v1.33.4', { patches: [ENV] }), {
    confirmed: ['reboot:cp-1'],
  });

  const { plan } = await world.plan();
  const result = await world.apply();

  expect(plan.path?.[0]?.part).toBe('kubernetes');
  expect(plan.consents?.map(({ subject }) => subject)).toEqual(['cp-1']);
  expect(result, result.message).toMatchObject({ exit: 0 });
});

describe('the subnets that keep etcd and the kubelet off a tailnet', () => {
  const LAN = ['10.0.4.0/24'];
  const ETCD = { cluster: { etcd: { advertisedSubnets: LAN } } };
  const KUBELET = { machine: { kubelet: { nodeIP: { validSubnets: LAN } } } };
  const KUBELET_DOCUMENT = { apiVersion: 'v1alpha1', kind: 'KubeNodeConfig', nodeIP: { validSubnets: LAN } };
  const SYSCTL = { machine: { sysctls: { 'vm.max_map_count': '262144' } } };
  const FEATURE = 'features: { tailscale: { authKey: { env: TS_AUTHKEY } } }\n';
  const OPTIONS = { confirmed: ['reboot:cp-1'] };

  function plane(talos: string, node: object = {}, more = ''): string {
    const text = fileOf({ controlPlanes: 1, workers: 0, talos, nodes: { 'cp-1': node } });
    return text.replace(/kubernetes: .*/, 'kubernetes: v1.36.3') + more;
  }

  /** Collects each config with which the node has run Tailscale's document. */
  function watchConfigs({ simulation }: OperatorWorld): ReadonlySet<string> {
    const configs = new Set<string>();
    simulation.onChange(() => {
      const text = simulation.world().machines['cp-1']?.run?.config?.text ?? '';
      if (text.includes('TS_AUTHKEY')) configs.add(text);
    });
    return configs;
  }

  test.each([
    ['patches', 'v1.13.9', plane('v1.13.9', withImage(['tailscale'], SERVICE, ETCD, KUBELET))],
    ['patches', 'v1.14.1', plane('v1.14.1', withImage(['tailscale'], SERVICE, ETCD, KUBELET_DOCUMENT))],
    ['patches and an upgrade', 'v1.13.9', plane('v1.14.1', withImage(['tailscale'], SERVICE, ETCD, KUBELET))],
    [
      'documents and an upgrade',
      'v1.13.9',
      plane('v1.14.1', withImage(['tailscale'], SERVICE, ETCD, KUBELET_DOCUMENT)),
    ],
    ['the feature', 'v1.13.9', plane('v1.13.9', {}, FEATURE)],
    ['the feature and patches', 'v1.13.9', plane('v1.13.9', { patches: [ETCD, KUBELET] }, FEATURE)],
  ])('go with the boot that brings it by %s, on %s', async (_, from, after) => {
    const world = await edited(plane(from), after, OPTIONS);
    const configs = watchConfigs(world);

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
    expect(result.outcomes.map(({ step }) => step.kind)).not.toContain('change-network');
    expect(configs.size).toBeGreaterThan(0);
    for (const config of configs) expect(config.match(/advertisedSubnets|validSubnets/g)).toHaveLength(2);
  });

  test.each([
    ['another setting', withImage(['tailscale'], SERVICE, SYSCTL), 'change-config/cp-1'],
    ['the subnets beside another extension', withImage(['nvme-cli'], KUBELET), 'change-config/cp-1'],
  ])('leave %s its own step', async (_, node, id) => {
    const world = await edited(plane('v1.13.9'), plane('v1.13.9', node), OPTIONS);

    expect(changesOf((await world.plan()).plan)).toEqual(['upgrade/cp-1', id]);
  });

  test('leave a new address of etcd its own trial', async () => {
    const elsewhere = { cluster: { etcd: { advertisedSubnets: ['10.9.0.0/24'] } } };
    const links = [{ name: 'dummy0', dummy: true, addresses: ['10.9.0.2/24'] }];
    const after = plane('v1.13.9', { links, ...withImage(['tailscale'], SERVICE, elsewhere) });
    const inside = await operatorWorld(plane('v1.13.9', { links }), { edit: withoutPin });
    await inside.apply();
    const world = await operatorWorld(after, { inside, confirmed: ['reboot:cp-1', 'interrupt:cp-1'] });

    expect(changesOf((await world.plan()).plan)).toEqual(['upgrade/cp-1', 'change-network/cp-1']);
  });

  const HANGS = 'qemu-guest-agent';
  const REVERTS = 'limits: { onFailure: revert }\naccept: [{ rule: extension-wrong-platform, reason: a test }]\n';

  test.each([
    ['patches', withImage(['tailscale', HANGS], SERVICE, ETCD, KUBELET), ''],
    ['the feature', withImage([HANGS]), FEATURE],
  ])('are taken back with a boot that fails, if %s brought them', async (_, node, more) => {
    const world = await edited(plane('v1.13.9'), plane('v1.13.9', node, REVERTS + more), OPTIONS);
    const former = await activeText(world, 'cp-1');

    const { exit, message } = await world.apply();

    expect([exit, message]).toEqual([3, expect.stringContaining('The change was reverted on cp-1')]);
    expect(configValues(await activeText(world, 'cp-1'))).toEqual(configValues(former));
  });
});
