/** Nodes that leave the cluster for good. */
import { expect } from 'vitest';
import { at, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const BUDGET = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/guarded';

export const removeWorker: Scenario = {
  name: 'remove-worker',
  title:
    'a worker behind a budget stays until the budget is confirmed; then its pod moves, and the budget is as before',
  on: { workers: 1 },
  async run(lab) {
    await lab.addNodes('w-2');
    await lab.ichor('apply --yes');
    await guardPodOnSecondWorker(lab);

    expect((await lab.ichor('remove w-2 --yes --confirm erase:w-2', 4)).text).toContain('default/guarded never allows');
    expect(await readyPods(lab)).toEqual(['w-2']);

    await lab.ichor('remove w-2 --yes --confirm erase:w-2 --confirm suspend:budget/default/guarded --edit');

    expect(lab.nodes).not.toContain('w-2');
    expect(at(await lab.witness.get(BUDGET), 'spec')).toEqual({
      minAvailable: 1,
      selector: { matchLabels: { app: 'guarded' } },
    });

    await lab.eventually(async () => expect(await readyPods(lab)).toEqual(['w-1']));
    await putWorkload(lab, 0);
  },
};

export const removeControlPlane: Scenario = {
  name: 'remove-control-plane',
  title: 'a control plane leaves etcd and Kubernetes, and joins again as a blank machine',
  on: { controlPlanes: 3 },
  async run(lab) {
    await lab.ichor('remove cp-1 --yes --confirm erase:cp-1 --edit');

    expect(await lab.witness.etcdVoters('cp-2')).toEqual(['cp-2', 'cp-3']);
    expect(await lab.witness.get('/api/v1/nodes/cp-1', 'cp-2')).toBeUndefined();

    // Kubernetes still lists the pods of cp-1.
    expect((await lab.start('doctor').ended).text).not.toMatch(/3 of 2|cp-1:/);
    await lab.addNodes('cp-1');
    await lab.ichor('apply --yes');
  },
};

async function guardPodOnSecondWorker(lab: Lab): Promise<void> {
  const cordon = (unschedulable: boolean): Promise<void> =>
    lab.witness.put('/api/v1/nodes/w-1', {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: 'w-1' },
      spec: { unschedulable },
    });
  await cordon(true);
  await putWorkload(lab, 1);
  await lab.witness.put(BUDGET, {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'guarded', namespace: 'default' },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'guarded' } } },
  });
  await lab.eventually(async () => expect(await readyPods(lab)).toEqual(['w-2']));
  await lab.eventually(async () => expect(at(await lab.witness.get(BUDGET), 'status', 'currentHealthy')).toBe(1));
  await cordon(false);
}

function putWorkload({ witness }: Lab, replicas: number): Promise<void> {
  const labels = { app: 'guarded' };
  const containers = [{ name: 'pause', image: 'registry.k8s.io/pause:3.10.1' }];

  return witness.put('/apis/apps/v1/namespaces/default/deployments/guarded', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'guarded', namespace: 'default' },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
}

/** The nodes that they run on. */
async function readyPods({ witness }: Lab): Promise<readonly unknown[]> {
  const pods = listAt(await witness.get('/api/v1/namespaces/default/pods?labelSelector=app%3Dguarded'), 'items');
  return pods.filter((pod) => isReady(pod)).map((pod) => at(pod, 'spec', 'nodeName'));
}
