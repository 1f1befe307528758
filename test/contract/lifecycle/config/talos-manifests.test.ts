/** Changed settings of what Talos has put into a running cluster: named in the plan, and brought about when somebody asks for it. */
import { expect, test } from 'vitest';
import type { LiveObject } from '../../../../src/kubernetes/port.ts';
import { isEmpty } from '../../../../src/lifecycle/core/plan/plan.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';

function world(text: string, proxy: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  const manifest = (name: string): string =>
    `{ name: ${name}, contents: '{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}, namespace: default}, data: {text: ${text}}}' }`;
  const file = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
patches:
  - cluster: { proxy: { extraArgs: { v: "${proxy}" } }, inlineManifests: [${manifest('motd')}, ${manifest('theirs')}] }
`;

  return operatorWorld({ text: file }, options);
}

const configMap = (name: string) => ({ apiVersion: 'v1', plural: 'configmaps', namespace: 'default', name });
const textIn = (on: OperatorWorld, name: string): Promise<unknown> =>
  on.withKubernetes(async ({ objects }) => (await objects.get(configMap(name)))?.['data']);

test('settings of kube-proxy and manifests in the config reach their objects, and what somebody else has changed stays', async () => {
  const before = await world('one', '2');
  await before.apply();
  const theirs = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'theirs' }, data: { text: 'mine' } };
  await before.withKubernetes<unknown>(({ objects }) =>
    objects.apply(configMap('theirs'), theirs, { manager: 'kubectl-edit', force: true }),
  );
  const changed = await world('two', '3', { inside: before });
  const asked = await world('two', '3', { inside: before, confirmed: ['sync:manifests'] });

  const { plan } = await changed.plan();
  const { plan: ofManifests } = await (await world('two', '2', { inside: before })).plan();
  const left = await changed.apply();
  const shown = (await asked.plan()).plan;
  const result = await asked.apply();
  const proxy = await changed.withKubernetes<LiveObject | undefined>(({ objects }) =>
    objects.get({ apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'kube-proxy' }),
  );

  expect(plan.steps).toEqual([]);
  expect(plan.differences.map(({ why }) => why)).toEqual([
    expect.stringContaining('`ichor apply --confirm sync:manifests`'),
  ]);
  expect(isEmpty(ofManifests)).toBe(false);
  expect(left.exit).toBe(2);
  expect(shown.steps.map(({ id }) => id)).toEqual(probed(['change-config/cp-1', 'sync-manifests']));
  expect(result.exit, result.message).toBe(0);
  expect(JSON.stringify(proxy?.['spec'])).toContain('--v=3');
  expect([await textIn(changed, 'motd'), await textIn(changed, 'theirs')]).toEqual([{ text: 'two' }, { text: 'mine' }]);
  expect((await changed.plan()).plan).toMatchObject({ steps: [], differences: [] });
});

test('a run that is stopped after the configs leaves the objects to the next, which needs no confirmation', async () => {
  const before = await world('one', '2');
  await before.apply();
  const stop = new AbortController();
  const stopped = await world('two', '2', {
    inside: before,
    confirmed: ['sync:manifests'],
    onEvent: ({ kind, node }) => (kind === 'step-done' && node !== undefined ? stop.abort() : undefined),
  });
  const next = await world('two', '2', { inside: before });

  expect(await stopped.apply(stop.signal)).toMatchObject({ exit: 130 });
  expect(await textIn(next, 'motd')).toEqual({ text: 'one' });

  expect((await next.plan()).plan.steps.map(({ id }) => id)).toEqual(probed(['sync-manifests']));
  expect(await next.apply()).toMatchObject({ exit: 0, plan: { steps: [] } });
  expect(await textIn(next, 'motd')).toEqual({ text: 'two' });
});
