/** What becomes of pods when Ichor takes their node away, and what is left of that afterwards. */
import { beforeAll, describe, expect, test } from 'vitest';
import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import type { KubernetesSession, Manifest } from '../../../src/kubernetes/port.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { operatorWorld, type OperatorWorld, operationOf, previewOn } from '../../support/example-world.ts';
import type { RunResult } from '../../../src/lifecycle/core/runner/operation.ts';
import { observationOf } from '../../../src/observe/facts/kubernetes.ts';

let home: OperatorWorld;
let session: KubernetesSession;

beforeAll(async () => {
  home = await operatorWorld({ controlPlanes: 1, workers: 2 });
  await home.apply();
  session = createInProcessKubernetesConnector(home.clock, createInProcessNetwork(home.simulation)).connect(
    { host: '10.0.4.101', port: 6443 },
    home.kubernetesCredentials,
  );
});

function reboot(node: string, signal = new AbortController().signal): Promise<RunResult> {
  return home.using((opened) => opened.run(operationOf({ verb: 'reboot', node }), {}, signal));
}

async function put(plural: string, manifest: Manifest): Promise<void> {
  const { apiVersion, metadata } = manifest;
  const place = { apiVersion, plural, namespace: 'default', name: metadata.name };
  await home.clock.run(session.objects.apply(place, manifest, { manager: 'test', force: true }));
}

async function remove(plural: string, apiVersion: string, name: string): Promise<void> {
  const place = { apiVersion, plural, namespace: 'default', name };
  const found = await home.clock.run(session.objects.get(place));
  await home.clock.run(session.objects.remove(place, found?.metadata.uid ?? ''));
}

function deploy(app: string, replicas: number, stopsAfter = 2): Promise<void> {
  const template = {
    metadata: { labels: { app }, annotations: { 'simulated/stops-after': String(stopsAfter) } },
    spec: { terminationGracePeriodSeconds: 900, containers: [{ name: 'a', image: 'example.org/a:1' }] },
  };
  const spec = { replicas, selector: { matchLabels: { app } }, template };

  return put('deployments', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: app, namespace: 'default' },
    spec,
  });
}

function guard(app: string, minAvailable: number, ownerReferences: readonly object[] = []): Promise<void> {
  const spec = { minAvailable, selector: { matchLabels: { app } } };
  return put('poddisruptionbudgets', {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: app, namespace: 'default', ownerReferences },
    spec,
  });
}

async function nodesOf(app: string): Promise<readonly (string | undefined)[]> {
  const pods = await home.clock.run(session.pods({ namespace: 'default', labelSelector: `app=${app}` }));
  return pods.map(({ nodeName }) => nodeName).toSorted();
}

async function cordons(): Promise<readonly (readonly [string, boolean, readonly string[]])[]> {
  const nodes = await home.clock.run(session.nodes());
  return nodes.map(({ name, unschedulable, annotations }) => [
    name,
    unschedulable,
    Object.keys(annotations).filter((key) => /cordon/.test(key)),
  ]);
}

const OPEN = ['cp-1', 'w-1', 'w-2'].map((name) => [name, false, []]);
const boots = (index: number): number => home.simulation.inspect()[index]?.boots ?? 0;

describe('a worker that is rebooted', () => {
  test('is emptied first: a pod that needs four minutes to stop has them, and a budget is kept', async () => {
    await deploy('web', 2, 240);
    await guard('web', 1);
    const before = [boots(1), await nodesOf('web'), home.clock.now()] as const;

    const result = await reboot('w-1');

    expect(before[1]).toEqual(['w-1', 'w-2']);
    expect(result, result.message).toMatchObject({ exit: 0, message: 'w-1 has rebooted and is back up' });
    expect(boots(1)).toBe(before[0] + 1);
    expect(await nodesOf('web')).toEqual(['w-2', 'w-2']);
    expect(home.clock.now() - before[2]).toBeGreaterThan(240_000);
    expect(await cordons()).toEqual(OPEN);
    await remove('deployments', 'apps/v1', 'web');
  });

  test('is refused before the first step if a budget can never let a pod go', async () => {
    await deploy('db', 2);
    await guard('db', 2);

    expect(await reboot('w-2')).toMatchObject({
      exit: 4,
      outcomes: [],
      plan: { steps: [] },
      hint: expect.stringContaining('--confirm suspend:budget/default/db'),
    });
  });

  test('has its steps in a plan, since the run may be given the consent', async () => {
    const { steps, findings } = await previewOn(home, { verb: 'reboot', node: 'w-2' });

    expect(steps.map(({ id }) => id)).toContain('restart-node/w-2');
    expect(findings.find(({ rule }) => rule === 'drain-budget')?.hint).toContain('Ichor refuses the run as long as');
    expect(findings.filter(({ stops }) => stops !== undefined)).toEqual([]);
  });

  test('stays as it is when an operator does not lift its budget; the budget is named, and the cordon taken back', async () => {
    await guard('db', 2, [{ apiVersion: 'example.org/v1', kind: 'Database', name: 'db', uid: 'db' }]);
    const before = boots(2);

    const result = await reboot('w-2');

    expect(result).toMatchObject({ exit: 3 });
    expect(result.message).toMatch(
      /^w-2 cannot be drained: default\/db-\S+: The disruption budget db needs 2 healthy pods and has 2 currently$/,
    );
    expect(boots(2)).toBe(before);
    expect(await cordons()).toEqual(OPEN);
  });

  test('goes all the same when that budget is confirmed: it is out for that time, and then as before', async () => {
    const place = { apiVersion: 'policy/v1', plural: 'poddisruptionbudgets', namespace: 'default', name: 'db' };
    const confirmed = ['suspend:budget/default/db'];
    const sure = await operatorWorld({ controlPlanes: 1, workers: 2 }, { inside: home, confirmed });
    const before = await home.clock.run(session.objects.get(place));
    const work = { verb: 'reboot', node: 'w-2' } as const;

    const { findings } = await previewOn(home, work);
    const result = await sure.using((opened) => opened.run(operationOf(work), {}, new AbortController().signal));
    const after = await home.clock.run(session.objects.get(place));

    expect(findings).toContainEqual(
      expect.objectContaining({
        severity: 'warning',
        message: expect.stringMatching(
          /^w-2: the PodDisruptionBudget default\/db never allows evicting default\/db-\S+: it requires both of its pods to stay available$/,
        ),
        hint: expect.stringContaining('--confirm suspend:budget/default/db'),
      }),
    );
    expect(result.exit, result.message).toBe(0);
    expect(after?.['spec']).toEqual(before?.['spec']);
    expect(after?.metadata.annotations ?? {}).toEqual({});
  });

  test('a confirmed budget stays in force for a node without its pods, and one that does not exist is named', async () => {
    const confirmed = ['reboot:cp-1', 'suspend:budget/default/db', 'suspend:budget/default/typo'];
    const sure = await operatorWorld({ controlPlanes: 1, workers: 2 }, { inside: home, confirmed });
    const work = { verb: 'reboot', node: 'cp-1' } as const;
    let isTouched = false;
    const off = home.simulation.onChange(() => {
      const { written = {} } = Object.values(home.simulation.world().clusters)[0]?.kubernetes ?? {};
      const budgets = Object.entries(written).filter(([key]) => key.includes('poddisruptionbudgets'));
      isTouched ||= JSON.stringify(budgets).includes('ichor.dev');
    });

    const { findings } = await previewOn(sure, work);
    const result = await sure.using((opened) => opened.run(operationOf(work), {}, new AbortController().signal));
    off();

    expect(result.exit, result.message).toBe(0);
    expect(isTouched).toBe(false);
    expect(findings.find(({ rule }) => rule === 'budget-unknown')?.message).toContain('default/typo');
  });

  test('is uncordoned when the run is stopped while it drains', async () => {
    const stop = new AbortController();
    const off = home.simulation.onChange(() => {
      const nodes = Object.values(home.simulation.world().clusters)[0]?.kubernetes.nodes ?? {};
      if (nodes['w-2']?.unschedulable === true) stop.abort();
    });

    const result = await reboot('w-2', stop.signal);
    off();

    expect(result.exit).toBe(130);
    expect(await cordons()).toEqual(OPEN);
  });

  test('is uncordoned by the next run, on any computer, when its run was killed; a cordon of somebody else stays', async () => {
    const node = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });
    const annotations = { 'ichor.dev/cordoned-by': '`ichor apply` (process 7 on desk, run r)' };
    await home.clock.run(
      session.objects.merge(node('w-1'), { metadata: { annotations }, spec: { unschedulable: true } }),
    );
    const work = { verb: 'reboot', node: 'w-2' } as const;
    const other = await previewOn(home, work);
    expect(other.findings.map(({ rule }) => rule)).not.toContain('drain-outage');

    await home.clock.run(session.objects.merge(node('w-2'), { spec: { unschedulable: true } }));
    const { plan } = await home.plan();

    const result = await reboot('w-1');

    expect(plan.steps).toMatchObject([
      { id: 'uncordon/w-1', reason: { fact: expect.stringContaining('process 7 on desk') } },
    ]);
    expect(result.exit, result.message).toBe(0);
    expect(await cordons()).toEqual([
      ['cp-1', false, []],
      ['w-1', false, []],
      ['w-2', true, []],
    ]);
    await home.clock.run(session.objects.merge(node('w-2'), { spec: { unschedulable: null } }));
  });

  test('and switched off: Talos opens it for pods when it boots again, so that none is put on it before', async () => {
    await guard('db', 1);
    const work = { verb: 'shutdown', node: 'w-1', force: false } as const;
    const result = await home.using((opened) => opened.run(operationOf(work), {}, new AbortController().signal));
    const off = await cordons();
    const observed = (await home.clock.run(session.nodes())).map(observationOf);
    home.simulation.power('w-1', 'on');
    await home.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(off[1]).toEqual(['w-1', true, ['talos.dev/cordoned']]);
    expect(observed.filter((one) => one.isCordonedByTalos).map((one) => one.name)).toEqual(['w-1']);
    expect(await cordons()).toEqual(OPEN);
  });
});

test('the plan of an only node says that a pod without a controller is lost', async () => {
  const alone = await operatorWorld({ controlPlanes: 1 });
  await alone.apply();
  alone.put('/api/v1/namespaces/default/pods/shell', {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'shell', namespace: 'default' },
    spec: { nodeName: 'cp-1', containers: [{ name: 'a', image: 'example.org/a:1' }] },
    status: { phase: 'Running' },
  });

  const { findings } = await alone.preview({ verb: 'reboot', node: 'cp-1' });

  expect(findings.find(({ rule }) => rule === 'drain-outage')?.message).toMatch(
    /down until it is back: (?!.*shell.*lost).*; those without a controller are lost: default\/shell$/,
  );
});
