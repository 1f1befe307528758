/** How often a Kubernetes upgrade restarts each API server, and that plans and runs in the order of Ichor 0.3 still finish. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import type { Step } from '../../../../src/lifecycle/core/step/step.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const FIRST = 'v1.35.1';
const PATCH = 'v1.35.4';
const MINOR = 'v1.36.3';
const PARTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'kubelet'];
const FINISHED = { exit: 0, plan: { steps: [], differences: [] } };

const fileWith = (version: string): string =>
  fileOf({ controlPlanes: 2 }).replace(/^kubernetes: .*/m, `kubernetes: ${version}`);

const broughtUp = once(async () => {
  const world = await operatorWorld(fileWith(FIRST));
  expect(await world.apply()).toMatchObject({ exit: 0 });
  return saveWorld(world);
});

async function edited(version: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(fileWith(version), { inside: (await broughtUp())(), ...options });
}

const isUpgrade = (id = ''): boolean => id.startsWith('upgrade-kubernetes/');

/** The plan with the step ids of Ichor 0.3: each component on all nodes, then the next. */
async function earlierPlan(world: OperatorWorld): Promise<Plan> {
  const { plan } = await world.plan();
  const ofNodes = plan.steps.filter(({ id }) => id.endsWith('/components'));
  const steps = PARTS.flatMap((part) =>
    ofNodes.map((step): Step => ({ ...step, id: `upgrade-kubernetes/${step.node}/${part}` })),
  );
  return { ...plan, steps: [...plan.steps.filter(({ id }) => !isUpgrade(id)), ...steps] };
}

function applySaved(world: OperatorWorld, expected: Plan, signal = new AbortController().signal) {
  return world.using((opened) => opened.apply({ command: 'ichor apply', expected }, signal));
}

test.each([
  [PATCH, 1],
  [MINOR, 2],
])('the upgrade to %s restarts each API server %i times, and never both at once', async (version, count) => {
  const world = await edited(version);
  const servers = () => Object.entries(world.simulation.view('cp-1').cluster?.kubernetes.apiServers ?? {});
  const starts = new Set(servers().map(String));
  let fewest = 2;
  world.simulation.onChange(() => {
    for (const start of servers()) starts.add(String(start));
    fewest = Math.min(fewest, servers().length);
  });

  expect(await world.apply()).toMatchObject(FINISHED);
  expect({ restarts: starts.size - 2, fewest }).toEqual({ restarts: 2 * count, fewest: 1 });
});

test.each([PATCH, MINOR])('a plan for %s with a step for each component runs as it was saved', async (version) => {
  const world = await edited(version);
  const saved = await earlierPlan(world);

  expect(await applySaved(world, saved)).toMatchObject(FINISHED);
  expect(world.events.flatMap(({ kind, step }) => (kind === 'step-done' && isUpgrade(step) ? step : []))).toEqual(
    saved.steps.map(({ id }) => id).filter(isUpgrade),
  );
});

test.each([[PATCH, 'kube-apiserver'], ...PARTS.map((part) => [MINOR, part])])(
  'an upgrade to %s in that order, stopped at the first %s, is finished in the new order',
  async (version, part) => {
    const stop = new AbortController();
    const stopped = await edited(version, {
      onEvent({ kind, step }) {
        if (kind === 'step-progress' && step?.endsWith(`/${part}`) === true) stop.abort();
      },
    });
    expect(await applySaved(stopped, await earlierPlan(stopped), stop.signal)).toMatchObject({ exit: 130 });

    const world = await operatorWorld(fileWith(version), { inside: stopped });

    expect(await world.apply()).toMatchObject(FINISHED);
    expect(await world.kubernetesNodes()).toMatchObject([{ kubeletVersion: version }, { kubeletVersion: version }]);
  },
);
