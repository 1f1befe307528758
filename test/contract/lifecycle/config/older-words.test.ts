/** A cluster goes to Talos 1.14, which has documents for what its patches say: they may stay as they are, or be written as these documents. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { FILE, line, patched } from '../../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';
import { addSpareMachine } from '../../../support/spare-machine.ts';
import { isNoInterimProbe, probed } from '../../../support/probed.ts';

function world(talos: string, verbosity: string, options: WorldOptions = {}, more = ''): Promise<OperatorWorld> {
  const patches = `
  - machine: { kubelet: { extraArgs: { v: "${verbosity}" } } }
  - cluster: { apiServer: { extraArgs: { v: "2" } } }
${more}`;
  return patchedWorld(talos, patches, options);
}

function patchedWorld(talos: string, patches: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: ${talos}
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }
patches:${patches}`;
  return operatorWorld({ text, path: 'cluster.yaml' }, { confirmed: ['reboot:cp-1'], ...options });
}

test('from 1.13 to 1.14 with patches of the kubelet and the API server: upgrades alone, and later changes reach the nodes', async () => {
  const before = await world('v1.13.9', '2');
  await before.apply();
  const newer = await world('v1.14.1', '2', { inside: before });
  const changed = await world('v1.14.1', '4', { inside: before });

  const { plan } = await newer.plan();
  const upgraded = await newer.apply();
  const result = await changed.apply();
  const volume = '  - { apiVersion: v1alpha1, kind: UserVolumeConfig, name: data, volumeType: directory }\n';
  const larger = await world('v1.14.1', '4', { inside: before }, volume);
  const added = await larger.apply();
  const left = (await larger.plan()).plan;

  expect(
    plan.steps
      .filter(({ kind }) => kind !== 'upgrade' && kind !== 'save-etcd')
      .map(({ id }) => id)
      .filter(isNoInterimProbe),
  ).toEqual(probed([]));
  expect(upgraded, upgraded.message).toMatchObject({ exit: 0 });
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.map(({ step }) => step.id).filter(isNoInterimProbe)).toEqual(
    probed(['change-config/cp-1', 'change-config/w-1']),
  );
  expect(added, added.message).toMatchObject({ exit: 0 });
  expect(left.differences.filter(({ isInert }) => isInert !== true)).toEqual([]);
});

test('the same with patches that are written as documents of 1.14 in the same change', async () => {
  const patches = (verbosity: string): string =>
    `\n  - { apiVersion: v1alpha1, kind: KubeletConfig, extraArgs: { v: "${verbosity}" } }`;
  const before = await patchedWorld('v1.13.9', '\n  - machine: { kubelet: { extraArgs: { v: "2" } } }');
  await before.apply();
  const newer = await patchedWorld('v1.14.1', patches('2'), { inside: before });
  const changed = await patchedWorld('v1.14.1', patches('4'), { inside: before });

  const { plan } = await newer.plan();
  const upgraded = await newer.apply();
  const same = (await newer.plan()).plan;
  const { findings } = (await changed.plan()).plan;
  const result = await changed.apply();
  const left = (await changed.plan()).plan;

  expect(plan.steps.map(({ id }) => id).filter(isNoInterimProbe)).toEqual(
    probed(['save-etcd', 'upgrade/cp-1', 'upgrade/w-1']),
  );
  expect(upgraded, upgraded.message).toMatchObject({ exit: 0 });
  expect(same.steps).toEqual([]);
  expect(same.findings.map(({ rule }) => rule)).not.toContain('config-rewritten');
  expect(findings.map(({ rule }) => rule)).toContain('config-rewritten');
  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.map(({ step }) => step.id).filter(isNoInterimProbe)).toEqual(
    probed(['change-config/cp-1', 'change-config/w-1']),
  );
  expect(left.steps).toEqual([]);
  expect(left.differences.filter(({ isInert, wasFound }) => isInert !== true && wasFound !== true)).toEqual([]);
  expect(await activeText(changed, 'cp-1')).toContain('- identity: {}');
  expect(left.findings.map(({ rule }) => rule)).toContain('manifest-behind');

  const synced = await patchedWorld('v1.14.1', patches('4'), { inside: before, confirmed: ['sync:manifests'] });
  expect(await synced.apply()).toMatchObject({ exit: 0 });
  expect((await changed.plan()).plan.findings.map(({ rule }) => rule)).not.toContain('manifest-behind');
});

test('a node that came up with 1.11 takes a document of 1.12 and nothing else', async () => {
  const text = (talos: string): string => FILE.replace('v1.12.11', talos);
  const before = await operatorWorld({ text: text('v1.11.6') });
  await before.apply();
  await (await operatorWorld({ text: text('v1.12.11') }, { inside: before, confirmed: ['reboot:cp-1'] })).apply();
  const mirror =
    '{ apiVersion: v1alpha1, kind: RegistryMirrorConfig, name: docker.io, endpoints: [{ url: "https://m.example" }] }';
  const changed = await operatorWorld({ text: patched(mirror) }, { inside: before });

  const { plan } = await changed.plan();
  const result = await changed.apply();

  expect(plan.steps.filter(({ kind }) => kind !== 'probe-pods').map(({ args }) => args['changes'])).toEqual([
    ['new RegistryMirrorConfig/docker.io = {endpoints: [{url: https://m.example}]}'],
    ['new RegistryMirrorConfig/docker.io = {endpoints: [{url: https://m.example}]}'],
  ]);
  expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [] } });
});

const KUBELET_DOCUMENT = '\n  - { apiVersion: v1alpha1, kind: KubeletConfig, config: { maxPods: 180 } }';

/** Installed with 1.13, and its configs are in the documents of 1.14 by now. */
const rewritten = once(async () => {
  const before = await patchedWorld('v1.13.9', ' []');
  await before.apply();
  expect(await (await patchedWorld('v1.14.1', KUBELET_DOCUMENT, { inside: before })).apply()).toMatchObject({
    exit: 0,
  });
  return saveWorld(before);
});

test('a rollback to a Talos that does not know the documents of the config is refused: the node would not come back', async () => {
  const run = await patchedWorld('v1.14.1', KUBELET_DOCUMENT, { inside: (await rewritten())() });

  const refused = await run.work({ verb: 'rollback', node: 'w-1' });
  await run.ask('w-1', (session) => session.rollback());
  await run.clock.advance(10 * 60_000);

  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm downgrade:w-1/config') });
  expect(run.simulation.view('w-1').run).toMatchObject({ stage: 'booting', api: { kind: 'down' } });
});

test('defaults that a node lacks are not sent while the record of applied settings cannot be read', async () => {
  const run = await patchedWorld('v1.14.1', KUBELET_DOCUMENT, { inside: (await rewritten())() });
  const before = await run.plan();
  run.simulation.power('cp-1', 'off');

  const { plan } = await run.plan();

  expect(before.plan.differences.filter(({ isInert }) => isInert !== true)).toEqual([]);
  expect(plan.steps.filter(({ kind }) => kind === 'change-config' || kind === 'apply-volumes')).toEqual([]);
  expect(plan.differences.find(({ node }) => node === 'w-1')?.why).toContain('Ichor needs the Kubernetes API to tell');
});

test('a machine that waits in an older Talos does not hold the later stages of the others', async () => {
  const spare = `${FILE}${line('w-2', 22)}`.replace('v1.33.6', 'v1.34.1');
  const onlyOfNext = '{ apiVersion: v1alpha1, kind: SysctlConfig, params: { vm.swappiness: "1" } }';
  const first = await operatorWorld({ text: spare.replace(line('w-2', 22), '') });
  await first.apply();
  addSpareMachine(await operatorWorld({ text: spare }, { inside: first }), 'w-2', 'w-2');
  const run = await operatorWorld(
    { text: spare.replace('v1.12.11', 'v1.14.1').replace(/(w-2: \{)/, `$1 patches: [${onlyOfNext}],`) },
    { inside: first, confirmed: ['reboot:cp-1'] },
  );
  await run.clock.advance(2 * 60_000);

  const result = await run.apply();

  expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('w-2 waits in Talos v1.12') });
  expect(run.simulation.inspect().map(({ talos }) => talos)).toEqual(['v1.14.1', 'v1.14.1', 'v1.12.11']);
});
