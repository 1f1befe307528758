/** A change that restarts services leaves them running, or fails. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';

const NEWEST = FILE.replace('v1.12.11', 'v1.14.1').replace('v1.33.6', 'v1.35.4');
const saved = once(() => broughtUp(NEWEST));
const patched = (...patches: readonly string[]) => edited(`${NEWEST}patches: [${patches.join(', ')}]\n`, {}, saved);
const kubelet = (settings: string): string => `{ apiVersion: v1alpha1, kind: KubeletConfig, ${settings} }`;

test('a registry login and a kubelet setting restart cri and the kubelet one after the other', async () => {
  const login =
    '{ apiVersion: v1alpha1, kind: RegistryAuthConfig, name: registry.test, username: me, password: long-enough }';
  const world = await patched(login, kubelet('config: { maxPods: 99 }'));

  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  const restarts = world.events.flatMap((event) =>
    event.kind === 'step-done' && event.node === 'w-1'
      ? (/[\w, ]+(?= restarted)/.exec(event.evidence)?.[0].trim() ?? [])
      : [],
  );
  expect(restarts).toEqual(['cri', 'kubelet']);
});

test.each([
  ['config: { systemReserved: { memory: 500Gi } }', true],
  ['config: { systemReserved: { memory: 9Gi }, kubeReserved: { memory: 9Gi } }', true],
  ['config: { evictionHard: { memory.available: 100Gi } }', true],
  ['extraArgs: { kube-reserved: "cpu=1,memory=1Ti" }', true],
  ['config: { systemReserved: { memory: 500Mi }, evictionHard: { memory.available: 5% } }', false],
  ['config: { kubeReserved: { memory: 500Gi } }, extraArgs: { kube-reserved: memory=1Gi }', false],
])('the plan refuses %s on a node of 16 GiB: %s', async (settings, isRefused) => {
  const { plan } = await (await patched(kubelet(settings))).plan();

  expect(plan.findings.some(({ message }) => message.includes('the kubelet of cp-1 cannot start'))).toBe(isRefused);
  expect(plan.steps.length === 0).toBe(isRefused);
});

test('a kubelet that is healthy for a moment is not in effect, and the next node keeps its config', async () => {
  const world = await patched(kubelet('config: { systemReserved: { cpu: "500" } }'));

  const { exit, message, outcomes } = await world.apply();

  expect([exit, message]).toEqual([3, expect.stringContaining('invalid Node Allocatable configuration')]);
  expect(outcomes.filter(({ step }) => step.kind === 'change-config').map(({ kind }) => kind)).toEqual([
    'failed',
    'blocked',
  ]);
});
