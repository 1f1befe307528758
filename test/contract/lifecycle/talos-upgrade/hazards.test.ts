/** An upgrade that is certain to break a node is stopped, and the nearest one that works goes through. */
import { describe, expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { broughtUp, edited } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const OPTIONS = { confirmed: ['reboot:cp-1'] };
const BEFORE = 'v1.14.7';
const AFTER = 'v1.15.0';

function file(talos: string, worker: object = {}, more = ''): string {
  const text = fileOf({ controlPlanes: 1, workers: 1, talos, nodes: { 'w-1': worker } });

  return text.replace(/kubernetes: .*/, 'kubernetes: v1.36.3') + more;
}

const accept = (rule: string): string => `accept: [{ rule: ${rule}, reason: a test }]\n`;
const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });

/** Returns a function that edits the file of one running cluster, which is brought up only once. */
function running(text: string): (next: string) => Promise<OperatorWorld> {
  const saved = once(() => broughtUp(text));

  return (next) => edited(next, OPTIONS, saved);
}

async function stopsOf(world: OperatorWorld): Promise<string> {
  const { findings } = (await world.plan()).plan;

  return findings
    .filter(({ stops }) => stops !== undefined)
    .map(({ rule, message, hint }) => `${rule}: ${message}. ${hint}`)
    .join('\n');
}

async function expectStopped(world: OperatorWorld, expected: RegExp): Promise<void> {
  const before = world.changes();

  expect(await stopsOf(world)).toMatch(expected);
  expect(await world.apply()).toMatchObject({ exit: 4 });
  expect(world.changes()).toEqual(before);
}

async function expectUpgraded(world: OperatorWorld): Promise<readonly string[]> {
  const result = await world.apply();
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });

  return result.outcomes.map(({ step }) => step.id);
}

async function gpusOf(world: OperatorWorld): Promise<string | undefined> {
  return (await world.kubernetesNodes()).find(({ name }) => name === 'w-1')?.allocatable['nvidia.com/gpu'];
}

describe('the feature nvidia', () => {
  const GPU = { features: { nvidia: { default: true, install: true } } };

  test('works on a new cluster with Talos 1.15', async () => {
    const world = await operatorWorld(file(AFTER, GPU));
    await expectUpgraded(world);

    expect(await gpusOf(world)).toBe('1');
    expect(world.simulation.view('w-1').run?.services).not.toHaveProperty('ext-nvidia-cdi-gen');
  });

  test('updates the operator before the node, and drops the default runtime with its boot', async () => {
    const world = await running(file(BEFORE, GPU))(file(AFTER, GPU));
    expect(await activeText(world, 'w-1')).toContain('default_runtime_name');

    const steps = await expectUpgraded(world);

    expect(steps.filter((id) => /nvidia|^upgrade\/w-1/.test(id))).toEqual([
      'install-addon/nvidia',
      'upgrade/w-1',
      'try-addon/nvidia',
    ]);
    expect(await activeText(world, 'w-1')).not.toContain('default_runtime_name');
    expect(await gpusOf(world)).toBe('1');
  });

  test("stops if the file's own values switch the toolkit off", async () => {
    const own = { features: { nvidia: { install: { values: { toolkit: { enabled: false } } } } } };

    await expectStopped(await running(file(BEFORE, own))(file(AFTER, own)), /Remove `toolkit.enabled` from/);
  });

  test('asks for a stop at Talos 1.14, since 1.13 has no NRI', async () => {
    await expectStopped(await running(file('v1.13.9', GPU))(file(AFTER, GPU)), /NRI.*Upgrade to Talos 1\.14 first/);
  });
});

describe('NVIDIA software that Ichor does not own', () => {
  const GPU = { hardware: ['nvidia-production'] };
  const edit = running(file(BEFORE, GPU));
  const WORKING = { toolkit: { installDir: '/var/lib/nvidia' }, cdi: { nriPluginEnabled: true } };

  function putWorkload(world: OperatorWorld, kind: string, name: string, { spec = {}, metadata = {} } = {}): void {
    const labels = { app: name };
    const template = { metadata: { labels }, spec: { containers: [{ name, image: `nvcr.io/${name}:1` }], ...spec } };
    world.put(`/apis/apps/v1/namespaces/kube-system/${kind.toLowerCase()}s/${name}`, {
      apiVersion: 'apps/v1',
      kind,
      metadata: { name, namespace: 'kube-system', ...metadata },
      spec: { selector: { matchLabels: labels }, template },
    });
  }

  async function putOperator(world: OperatorWorld, spec: object): Promise<void> {
    const name = 'clusterpolicies.nvidia.com';
    const names = { kind: 'ClusterPolicy', plural: 'clusterpolicies' };
    world.put(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`, {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name },
      spec: { group: 'nvidia.com', scope: 'Cluster', names, versions: [{ name: 'v1', served: true }] },
    });

    // The CRD takes a second to be established.
    await world.clock.advance(2_000);
    world.put('/apis/nvidia.com/v1/clusterpolicies/cluster-policy', {
      apiVersion: 'nvidia.com/v1',
      kind: 'ClusterPolicy',
      metadata: { name: 'cluster-policy' },
      spec,
    });
    putWorkload(world, 'Deployment', 'gpu-operator');
  }

  test.each([
    [
      { toolkit: { enabled: false } },
      '`toolkit.enabled: true`, `toolkit.installDir: /var/lib/nvidia`, `cdi.nriPluginEnabled: true`',
    ],
    [{ ...WORKING, cdi: { enabled: false } }, '`cdi.enabled: true`, `cdi.nriPluginEnabled: true`'],
    [{ ...WORKING, toolkit: {} }, '`toolkit.installDir: /var/lib/nvidia`'],
  ])('an operator with %j stops the upgrade, and the plan prints the values to set', async (spec, values) => {
    const world = await edit(file(AFTER, GPU));
    await putOperator(world, spec);

    await expectStopped(world, new RegExp(`^nvidia-runtime-lost: w-1 .*Set ${RegExp.escape(values)} in`));
  });

  test('an operator with those values lets the upgrade go through', async () => {
    const world = await edit(file(AFTER, GPU));
    await putOperator(world, WORKING);
    await expectUpgraded(world);

    expect(await gpusOf(world)).toBe('1');
  });

  test('an accepted upgrade under the old values loses the GPU in the simulator', async () => {
    const world = await edit(file(AFTER, GPU, accept('nvidia-runtime-lost')));
    await putOperator(world, { toolkit: { enabled: false } });
    expect(await gpusOf(world)).toBe('1');

    expect((await world.apply()).exit).not.toBe(0);
    expect(await gpusOf(world)).toBeUndefined();
  });

  test('a device plugin without the operator stops the upgrade', async () => {
    const world = await edit(file(AFTER, GPU));
    putWorkload(world, 'DaemonSet', 'nvidia-device-plugin');

    await expectStopped(world, /DaemonSet kube-system\/nvidia-device-plugin needs that runtime/);
  });

  test("a workload with the runtime stops the upgrade, but not one of the operator's own", async () => {
    const world = await edit(file(AFTER, GPU));
    const runtimeClass = { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: 'gpu' } };
    const spec = { runtimeClassName: 'gpu' };
    const owner = { apiVersion: 'nvidia.com/v1', kind: 'ClusterPolicy', name: 'cluster-policy', uid: 'a' };
    await putOperator(world, WORKING);
    world.put('/apis/node.k8s.io/v1/runtimeclasses/gpu', { ...runtimeClass, handler: 'nvidia' });
    putWorkload(world, 'DaemonSet', 'validator', { spec, metadata: { ownerReferences: [owner] } });
    expect(await stopsOf(world)).toBe('');

    putWorkload(world, 'Deployment', 'jellyfin', { spec });

    await expectStopped(world, /would not start on w-1: Deployment kube-system\/jellyfin\./);
  });

  test('nothing is stopped for a patch release, or for a node that gives its GPU up', async () => {
    for (const next of [file('v1.14.9', GPU), file(AFTER)]) {
      const world = await edit(next);
      await putOperator(world, { toolkit: { enabled: false } });

      expect(await stopsOf(world)).toBe('');
    }
  });
});

const content = '[plugins."io.containerd.cri.v1.runtime".containerd]\ndefault_runtime_name = "nvidia"\n';

describe.each([
  ['a document', document('CRICustomizationConfig', { name: 'nvidia', content })],
  ['a file', { machine: { files: [{ path: '/etc/cri/conf.d/20-customization.part', op: 'create', content }] } }],
])('nvidia as the default runtime in %s', (_, patch) => {
  const GPU = { hardware: ['nvidia-production'] };
  const edit = running(file(BEFORE, { ...GPU, patches: [patch] }));

  test('stops the upgrade to 1.15', async () => {
    await expectStopped(await edit(file(AFTER, { ...GPU, patches: [patch] })), /^nvidia-default-runtime/);
  });

  test('is removed with the upgrade if the same edit drops it', async () => {
    await expectUpgraded(await edit(file(AFTER, GPU)));
  });
});

describe('a volume with a TPM key', () => {
  const image = { secureboot: true };
  const edit = running(file(BEFORE, { image }));
  const volume = (key: object) =>
    document('UserVolumeConfig', {
      name: 'data',
      provisioning: { diskSelector: { match: 'disk.model == "gone"' }, minSize: '9GB' },
      encryption: { provider: 'luks2', keys: [{ slot: 0, ...key }] },
    });

  /** The volume finds no disk. It is sent directly, since `apply` would revert it. */
  async function withFailedVolume(key: object, talos: string, start = edit): Promise<OperatorWorld> {
    const first = await start(file(BEFORE, { image }));
    const config = `${await activeText(first, 'w-1')}\n---\n${JSON.stringify(volume(key))}\n`;
    await first.ask('w-1', (session) => session.applyConfiguration({ config, mode: 'no-reboot' }));
    await first.clock.advance(60_000);

    return operatorWorld(file(talos, { image, patches: [volume(key)] }), { inside: first, ...OPTIONS });
  }

  test.each(['v1.14.9', AFTER])('that is not ready stops the upgrade to %s', async (talos) => {
    await expectStopped(
      await withFailedVolume({ tpm: {} }, talos),
      /tpm-volume-pending: w-1 .* u-data is (waiting|failed)/,
    );
  });

  test.each([
    [{ tpm: {} }, 'v1.14.8'],
    [{ nodeID: {} }, 'v1.14.9'],
  ])('with the key %j does not concern the upgrade to %s', async (key, talos) => {
    expect(await stopsOf(await withFailedVolume(key, talos))).not.toContain('tpm-volume-pending');
  });

  test('keeps containerd down after a boot of Talos 1.14.9, and the doctor names it', async () => {
    const world = await withFailedVolume({ tpm: {} }, 'v1.14.9', running(file('v1.14.9', { image })));
    world.simulation.power('w-1', 'off');
    world.simulation.power('w-1', 'on');
    await world.clock.advance(20 * 60_000);

    expect(world.simulation.view('w-1').run?.services['cri']?.state).toBe('Waiting');
    expect(JSON.stringify((await world.status()).causes)).toContain('containerd waits for the volume u-data');
  });
});

test('with SELinux enforcing, Talos 1.15 is upgraded from the image store in memory', async () => {
  const enforcing = (...extensions: string[]) => file(AFTER, { image: { kernelArgs: ['enforcing=1'], extensions } });

  expect(await expectUpgraded(await running(enforcing())(enforcing('nvme-cli')))).toContain('upgrade/w-1');
});

describe('a setting that the new Talos refuses', () => {
  const service = (mountPath: string) => ({
    patches: [document('ExtensionServiceConfig', { name: 'nut-client', configFiles: [{ mountPath, content: 'a' }] })],
  });
  const edit = running(file(BEFORE, service('etc/upsmon.conf')));

  test('stops the upgrade, even if the same edit corrects it', async () => {
    const world = await edit(file(AFTER, service('/etc/upsmon.conf')));

    await expectStopped(
      world,
      /saved-config-refused: .* w-1 runs \(ExtensionServiceConfig .*mountPath.*`talos: v1\.14\.7`/,
    );
  });

  test('no longer stops it once the correction is applied', async () => {
    const corrected = await edit(file(BEFORE, service('/etc/upsmon.conf')));
    await expectUpgraded(corrected);

    await expectUpgraded(
      await operatorWorld(file(AFTER, service('/etc/upsmon.conf')), { inside: corrected, ...OPTIONS }),
    );
  });
});

describe('the first plan', () => {
  test('shows a warning about the Kubernetes upgrade of a later stage', async () => {
    const gate = { patches: [{ machine: { kubelet: { extraArgs: { 'feature-gates': 'NoSuchGate=true' } } } }] };
    const next = file(AFTER, gate).replace('v1.36.3', 'v1.37.0');
    const { plan } = await (await running(file(BEFORE))(next)).plan();

    expect(plan.path?.map(({ part }) => part)).toEqual(['talos', 'kubernetes']);
    expect(plan.findings.map(({ message }) => message).join('\n')).toContain('NoSuchGate');
  });

  test('shows the warnings about the Talos upgrade of a later stage, and about its drains', async () => {
    const old = file('v1.13.9', { image: { extensions: ['nvme-cli'] } }).replace('v1.36.3', 'v1.31.1');
    const world = await running(old)(file(BEFORE).replace('v1.36.3', 'v1.32.4'));
    const metadata = { name: 'db', namespace: 'default' };
    const selector = { matchLabels: { app: 'db' } };
    const template = { metadata: { labels: { app: 'db' } }, spec: { containers: [{ name: 'db', image: 'db' }] } };
    world.put('/apis/apps/v1/namespaces/default/deployments/db', {
      metadata,
      spec: { replicas: 1, selector, template },
    });

    const { plan } = await world.plan();

    expect(plan.path?.map(({ part }) => part)).toEqual(['kubernetes', 'talos']);
    expect(plan.findings.find(({ rule }) => rule === 'extensions-removed')?.message).toMatch(/^in a later stage: w-1/);
    expect(plan.findings.find(({ rule }) => rule.startsWith('drain-'))?.message).toMatch(/^w-1: .*db/);
  });
});

test('a rollback to Talos 1.14 needs a consent once the node has a document of 1.15', async () => {
  const smart = { patches: [document('DiskSMARTConfig', { interval: '1h' })] };
  const upgraded = await running(file('v1.14.9'))(file(AFTER));
  const refusal = async (world: OperatorWorld) =>
    (await world.preview({ verb: 'rollback', node: 'w-1' })).findings.find(({ rule }) => rule === 'config-no-way-back');
  await expectUpgraded(upgraded);
  expect(await refusal(upgraded)).toBeUndefined();

  const changed = await operatorWorld(file(AFTER, smart), { inside: upgraded });
  await expectUpgraded(changed);

  expect((await refusal(changed))?.message).toContain('DiskSMARTConfig');
});
