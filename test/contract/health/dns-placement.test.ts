/** The cluster's DNS does not depend on one node, or the user learns how to change that. */
import { expect, onTestFinished, test } from 'vitest';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { KUBERNETES_VERSIONS } from '../../talos/cluster/versions.ts';
import { askDoctor, followAdvice } from '../../talos/lab/advice.ts';
import { at, dnsNodes, listAt } from '../../talos/lab/facts.ts';
import { Lab } from '../../talos/lab/lab.ts';
import { openSimulatedBackend } from '../../talos/lab/simulated-backend.ts';

const PODS = '/api/v1/namespaces/kube-system/pods';

/** A bring-up that was stopped when cp-1 had all DNS pods. Its worker has just been switched on. */
async function withLateWorker(): Promise<Lab> {
  const shape = { controlPlanes: 1, workers: 1, talos: '1.13.9', kubernetes: KUBERNETES_VERSIONS.newer } as const;
  const lab = new Lab(await openSimulatedBackend(shape), () => undefined);
  onTestFinished(() => lab.close());
  await lab.machines.erase('w-1', []);
  const run = lab.start('apply --yes');
  await run.says(/step-done/);
  await lab.eventually(async () => expect(await dnsNodes(lab)).toEqual(['cp-1']), 600_000);
  await run.stop();
  await lab.machines.start('w-1');

  return lab;
}

async function dnsPodNames({ witness }: Lab): Promise<readonly string[]> {
  const pods = listAt(await witness.get(`${PODS}?labelSelector=k8s-app%3Dkube-dns`), 'items');
  return pods.map((pod) => String(at(pod, 'metadata', 'name')));
}

/** Leaves cp-1 cordoned. */
async function withDnsOnWorker(): Promise<Lab> {
  const { lab } = await simulatedLab({ workers: 1 });
  await lab.witness.kubectl('cordon', 'cp-1');
  for (const name of await dnsPodNames(lab)) await deletePod(lab, name);
  expect(await dnsNodes(lab)).toEqual(['w-1']);
  return lab;
}

async function deletePod(lab: Lab, name: string): Promise<void> {
  await lab.witness.remove(`${PODS}/${name}`);
  await lab.wait(5_000);
}

test('a bring-up spreads DNS, and keeps one pod running meanwhile', async () => {
  const lab = await withLateWorker();
  const [kept] = await dnsPodNames(lab);

  await lab.ichor('apply --yes');

  expect(await dnsNodes(lab)).toEqual(['cp-1', 'w-1']);
  expect(await dnsPodNames(lab)).toContain(kept);
});

test('a bring-up succeeds although no DNS pod may be evicted', async () => {
  const lab = await withLateWorker();
  await lab.witness.put('/apis/policy/v1/namespaces/kube-system/poddisruptionbudgets/dns', {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'dns', namespace: 'kube-system' },
    spec: { minAvailable: 2, selector: { matchLabels: { 'k8s-app': 'kube-dns' } } },
  });

  await lab.ichor('apply --yes');

  expect(await dnsNodes(lab)).toEqual(['cp-1']);
});

test('a running cluster gets a note with a cure once another node could run DNS, and no step', async () => {
  const lab = await withDnsOnWorker();
  expect((await lab.start('status').ended).text).not.toContain('dns-on-one-node');
  await lab.witness.kubectl('uncordon', 'cp-1');

  await lab.ichor('plan');
  await lab.ichor('apply --yes');
  expect((await lab.ichor('status')).text).toContain('All DNS pods run on w-1');

  await followAdvice(lab, (await askDoctor(lab))[0], {});

  expect(await dnsNodes(lab)).toEqual(['cp-1', 'w-1']);
});

test('the doctor says how to move DNS off a dead node', async () => {
  const lab = await withDnsOnWorker();
  await lab.witness.kubectl('uncordon', 'cp-1');
  const names = await dnsPodNames(lab);
  await lab.machines.erase('w-1', []);
  await lab.wait(60_000);

  expect(await askDoctor(lab)).toMatchObject([
    { rule: 'node-down' },
    { remedy: `To move them now, run \`kubectl -n kube-system delete pod ${names.join(' ')} --wait=false\`.` },
  ]);

  for (const name of names) await deletePod(lab, name);

  expect(await dnsNodes(lab)).toEqual(['cp-1']);
  expect(await askDoctor(lab)).toMatchObject([{ rule: 'node-down' }]);
});
