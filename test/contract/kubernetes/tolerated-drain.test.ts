/** With one control plane and one worker, each pod's own spec decides whether it leaves the worker before that goes down. */
import { expect, test } from 'vitest';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { at, dnsNodes, listAt, nodeObject } from '../../talos/lab/facts.ts';
import type { Lab } from '../../talos/lab/lab.ts';

const TOLERANT = { tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }] };

/** Starts one pod on the worker, with a budget that never lets it go. */
async function deployGuarded(lab: Lab, app: string, spec: object): Promise<void> {
  const metadata = { name: app, namespace: 'default' };
  const selector = { matchLabels: { app } };
  const containers = [{ name: 'a', image: 'example.org/a:1' }];

  await lab.witness.kubectl('cordon', 'cp-1');
  await lab.witness.put(`/apis/apps/v1/namespaces/default/deployments/${app}`, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { replicas: 1, selector, template: { metadata: { labels: { app } }, spec: { containers, ...spec } } },
  });
  await lab.witness.put(`/apis/policy/v1/namespaces/default/poddisruptionbudgets/${app}`, {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata,
    spec: { minAvailable: 1, selector },
  });
  await lab.wait(10_000);
  await lab.witness.kubectl('uncordon', 'cp-1');
}

async function placesOf({ witness }: Lab, namespace: string, label: string): Promise<readonly unknown[]> {
  const pods = await witness.get(`/api/v1/namespaces/${namespace}/pods?labelSelector=${encodeURIComponent(label)}`);

  return listAt(pods, 'items')
    .filter((pod) => at(pod, 'metadata', 'deletionTimestamp') === undefined)
    .map((pod) => at(pod, 'spec', 'nodeName'));
}

test.each([
  ['reboot w-1', ['cp-1', 'w-1']],
  ['rebuild --node w-1 --confirm erase:w-1', ['cp-1', 'w-1']],
  ['shutdown w-1', ['cp-1', 'cp-1']],
  ['reset w-1 --confirm erase:w-1', ['cp-1', 'cp-1']],
])('%s moves DNS away, passes the budgets of pods that cannot move, and leaves DNS on %j', async (command, places) => {
  const { lab } = await simulatedLab({ workers: 1 });
  await deployGuarded(lab, 'plain', {});
  await deployGuarded(lab, 'pinned', { ...TOLERANT, nodeSelector: { 'kubernetes.io/hostname': 'w-1' } });

  const { text } = await lab.ichor(`${command} --yes`);

  expect(text).toContain('w-1 is cordoned and partly drained (1 pod)');
  expect(text).toMatch(
    /down until it is back: default\/p\S+, default\/p\S+ These PodDisruptionBudgets are not enforced/,
  );
  expect(text).not.toMatch(/dns-on-one-node|DNS may still/);
  expect((await placesOf(lab, 'kube-system', 'k8s-app=kube-dns')).toSorted()).toEqual(places);
});

test('the budget of a pod that can move holds, and one that is suspended returns although the node stays off', async () => {
  const { lab } = await simulatedLab({ workers: 1 });
  await deployGuarded(lab, 'web', TOLERANT);

  await lab.ichor('shutdown w-1 --yes', 4);
  await lab.ichor('shutdown w-1 --yes --confirm suspend:budget/default/web');

  const budget = await lab.witness.get('/apis/policy/v1/namespaces/default/poddisruptionbudgets/web');
  expect(await placesOf(lab, 'default', 'app=web')).toEqual(['cp-1']);
  expect(at(budget, 'spec')).toEqual({ minAvailable: 1, selector: { matchLabels: { app: 'web' } } });
  expect(at(await nodeObject(lab, 'w-1'), 'spec', 'unschedulable')).toBe(true);
});

test('DNS is spread again after the control plane was drained', async () => {
  const { lab } = await simulatedLab({ workers: 1 });

  await lab.ichor('reboot cp-1 --yes --confirm reboot:cp-1');

  // The witness uses the VIP, which returns a little later.
  await lab.eventually(async () => expect(await dnsNodes(lab)).toEqual(['cp-1', 'w-1']));
});

test('no DNS pod is moved towards a machine that was switched off without a cordon', async () => {
  const { lab } = await simulatedLab({ workers: 2 });
  await lab.witness.kubectl('cordon', 'w-1');
  await lab.witness.kubectl('cordon', 'w-2');
  await lab.ichor('reboot w-1 --yes');
  await lab.ichor('reboot w-2 --yes');
  await lab.witness.kubectl('uncordon', 'w-2');

  const { text } = await lab.ichor('shutdown w-2 --force --yes');

  expect(text).not.toContain('Moving one');
  expect(await placesOf(lab, 'kube-system', 'k8s-app=kube-dns')).toEqual(['cp-1', 'cp-1']);
});
