/** Runs and `status` judge what applications need: Services, DNS and a serving API. */
import { expect, test } from 'vitest';
import { withoutPrecautions } from '../../../src/lifecycle/core/plan/plan.ts';
import { bindPlan } from '../../../src/lifecycle/subjects.ts';
import { machineOf, updateMachine } from '../../../src/sim/machine/turn.ts';
import { simulatedLab } from '../../support/simulated-lab.ts';
import { KUBERNETES_VERSIONS } from '../../talos/cluster/versions.ts';
import { announcedHarm } from '../../talos/lab/application/announcements.ts';
import { outagesIn } from '../../talos/lab/application/outages.ts';
import { jsonOf } from '../../talos/lab/facts.ts';
import type { Lab } from '../../talos/lab/lab.ts';
import type { Outcome } from '../../talos/lab/run.ts';

const scaleDns = (lab: Lab, replicas: number) =>
  lab.witness.kubectl('scale', '-n', 'kube-system', 'deployment/coredns', `--replicas=${replicas}`);
const probesOf = ({ events }: Outcome) =>
  events.flatMap(({ kind, step = '' }) => (kind === 'step-done' && step.startsWith('probe-pods') ? step : []));
const BOTH = ['probe-pods/before', 'probe-pods/after'];
const ROTATE = 'rotate bootstrap-token --yes --confirm interrupt:bootstrap-token,overwrite:secrets';

test('an upgrade from a plan without probes is probed, and leaves no pod; a label is not probed', async () => {
  const { lab } = await simulatedLab({ kubernetes: KUBERNETES_VERSIONS.older });
  lab.edit((file) => (file['labels'] = { tier: 'gold' }));
  expect(probesOf(await lab.ichor('apply --yes'))).toEqual([]);

  lab.edit((file) => (file.kubernetes = `v${KUBERNETES_VERSIONS.newer}`));
  expect((await lab.ichor('plan --out plan.json', 2)).text).toMatch(/test\s+Services/);
  const plan = bindPlan(JSON.parse(lab.readFile('plan.json')));
  lab.writeFile('plan.json', JSON.stringify({ ...plan, steps: withoutPrecautions(plan.steps) }));

  const run = await lab.ichor('apply --yes --plan plan.json');

  expect(probesOf(run)).toEqual(BOTH);
  expect(announcedHarm(run, 'cp-1')).toEqual([]);

  // Deleted pods have a grace period of one second.
  await lab.wait(2_000);
  expect(await lab.witness.get('/api/v1/pods?labelSelector=ichor.dev/probe')).toMatchObject({ items: [] });
});

test('DNS that breaks during a run fails that run with its closing advice, and each apply until it works again', async () => {
  const { lab } = await simulatedLab();
  const run = lab.start(ROTATE);
  await run.says(/Services and DNS work on cp-1/);
  await scaleDns(lab, 0);

  const { code, text } = await run.ended;

  expect(text).toMatch(/pods on cp-1 cannot resolve the names of Services, although that worked before[^]*Commit /);
  expect(code).toBe(3);
  expect((await lab.ichor('apply --yes', 3)).text).toContain('that worked before');
  expect(await lab.start('apply --yes', 'other').ended).toMatchObject({
    code: 3,
    text: expect.stringContaining('that worked before'),
  });

  await scaleDns(lab, 2);
  expect(probesOf(await lab.ichor('apply --yes'))).toEqual(['probe-pods/after']);
  expect(probesOf(await lab.ichor('apply --yes'))).toEqual([]);
  expect(probesOf(await lab.start('apply --yes', 'third').ended)).toEqual([]);
});

test('a kubelet setting that breaks DNS fails its run, and the run that takes it back passes', async () => {
  const { lab } = await simulatedLab();
  lab.edit((file) => (file['limits'] = { onFailure: 'stop' }));
  const base = lab.file;
  lab.edit((file) => file.patches.push({ machine: { kubelet: { clusterDNS: ['10.96.0.53'] } } }));

  expect((await lab.ichor('apply --yes', 3)).text).toContain(
    'cannot resolve the names of Services, although that worked',
  );
  expect((await lab.ichor('status', 3)).text).toContain('`clusterDNS` is wrong, correct it');

  lab.write(base);
  expect(probesOf(await lab.ichor('apply --yes'))).toContain('probe-pods/after');
});

test('DNS that was broken before does not fail a run', async () => {
  const { lab } = await simulatedLab();
  await scaleDns(lab, 0);

  expect((await lab.ichor(ROTATE)).text).toContain('The test also failed before this run');
});

test('a fault that passes is waited for', async () => {
  const { lab } = await simulatedLab();
  const run = lab.start(ROTATE);
  await run.says(/Services and DNS work on cp-1/);
  await scaleDns(lab, 0);
  expect(await run.says(/the test pods to pass/)).toBe(true);

  await scaleDns(lab, 2);

  expect((await run.ended).code).toBe(0);
});

test('status fails without cluster DNS, and only lists a workload that is not ready', async () => {
  const { lab } = await simulatedLab();
  const labels = { app: 'db' };
  const spec = { nodeSelector: { 'kubernetes.io/hostname': 'gone' }, containers: [{ name: 'db', image: 'db' }] };
  await lab.witness.put('/apis/apps/v1/namespaces/default/deployments/db', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'db', namespace: 'default' },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });

  expect((await lab.ichor('status')).text).toMatch(/default\/db +Deployment +0 of 1/);
  expect(jsonOf(await lab.ichor('status --output json')).unreadyWorkloads).toMatchObject([{ name: 'default/db' }]);
  await scaleDns(lab, 0);
  expect((await lab.ichor('status', 3)).text).toContain('No CoreDNS pod is ready');
});

test('status fails when the name servers have died', async () => {
  const { lab, simulation } = await simulatedLab();
  simulation.act('cp-1', (turn) => {
    const { surroundings } = machineOf(turn);
    if (surroundings !== undefined) updateMachine(turn, { surroundings: { ...surroundings, resolvers: [] } });
  });

  expect((await lab.ichor('status', 3)).text).toContain('The node cannot reach any name server');
});

test('the doctor names the missing StorageClass of a claim', async () => {
  const { lab } = await simulatedLab();
  await lab.witness.put('/api/v1/namespaces/default/persistentvolumeclaims/data', {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data', namespace: 'default' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });

  expect((await lab.ichor('doctor')).text).toMatch(/needs a StorageClass[^]*local-path/);
});

test('a rebooted control plane is back when its API server serves, and its drain excuses no outage', async () => {
  const { lab } = await simulatedLab({ controlPlanes: 3, workers: 1 });

  const run = await lab.ichor('reboot cp-3 --yes');

  expect(run.text).toContain('the API server of cp-3 to serve');
  expect(await lab.witness.get('/readyz', 'cp-3')).toBe('ok');
  expect(announcedHarm(run, 'cp-3')).toEqual([]);

  const removal = await lab.ichor('remove cp-3 --yes --confirm erase:cp-3 --edit');
  expect([announcedHarm(removal, 'cp-3'), announcedHarm(removal, 'w-1')]).toEqual([['lost-file'], []]);
});

test.each([
  ['a long gap', '+-----+', 10_000, 1],
  ['a gap that outlasts the run', '+-----', 10_000, 1],
  ['a few slow requests', '+--+', 30_000, 0],
  ['a short gap', '+-----+', 2_000, 0],
  ['an outage from before the run', '------+', 10_000, 0],
])('the witness judges %s', (_, marks, gapMs, outages) => {
  const samples = marks.split('').map((mark, index) => ({ time: index * gapMs, isServed: mark === '+' }));

  expect(outagesIn(samples)).toHaveLength(outages);
});
