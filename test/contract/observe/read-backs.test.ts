/** "Every node matches the file" is observed, and a plan claims nothing about what it could not see. */
import { describe, expect, test } from 'vitest';
import { outcomeRows } from '../../../src/cli/terminal/plan-rows.ts';
import { planHeadline, emptyPlanText } from '../../../src/app/views/plan-outcomes.ts';
import { pendingDifferences } from '../../../src/lifecycle/core/plan/plan.ts';
import { apiServerAt } from '../../../src/sim/transports/reach.ts';
import { broughtUp, edited, FILE, patched, rulesOf } from '../../support/edited-cluster.ts';
import { activeText, operatorWorld, type OperatorWorld } from '../../support/example-world.ts';
import { once } from '../../../src/base/once.ts';

const MATCHES = 'Nothing to do: every node matches the file.';
const PROXY = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'kube-proxy' };
const WORKER = { apiVersion: 'v1', plural: 'nodes', name: 'w-1' };

async function screenOf(world: OperatorWorld): Promise<string> {
  const scene = { ...(await world.plan()), cluster: world.cluster };
  if (scene.plan.steps.length > 0)
    return [planHeadline(scene), ...outcomeRows(scene).map(({ text }) => text)].join('\n');

  return (
    pendingDifferences(scene.plan)
      .map(({ why }) => why)
      .join('\n') || emptyPlanText(scene)
  );
}

function remove(world: OperatorWorld, place: typeof WORKER): Promise<unknown> {
  return world.withKubernetes(async ({ objects }) =>
    objects.remove(place, (await objects.get(place))?.metadata.uid ?? ''),
  );
}

test('a setting that the first node accepts without effect fails the run, and reaches no other node', async () => {
  const run = await edited(patched('{ machine: { certSANs: [api.lan] } }'));
  run.simulation.fault('cp-1', { kind: 'config-ignored' });

  expect(await run.apply()).toMatchObject({ exit: 3, message: expect.stringContaining('Talos API: api.lan') });
  expect(await activeText(run, 'w-1')).not.toContain('api.lan');

  run.simulation.fault('cp-1', { kind: 'heal' });
  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(await screenOf(run)).toBe(MATCHES);
});

test('a node without its address and its VIP shows in the plan, and fails the run and the status', async () => {
  const text = FILE.replace('v1.12.11', 'v1.11.5')
    .replace(/ {2}w-1.*\n/, '')
    .replace('10.0.4.11:', '10.0.4.100:')
    .replace('[1.1.1.1] }', '[1.1.1.1], vip: 10.0.4.100 }');
  const inside = await operatorWorld(text);
  const run = await operatorWorld(text.replace('mac:', 'link: ens19, mac:'), { inside });

  // An earlier Ichor has sent this config without checking the link.
  await (
    await operatorWorld(text, { inside, configs: new Map([['cp-1', run.rendered.get('cp-1')?.config ?? '']]) })
  ).apply();

  const { plan, causes } = await run.status();

  expect(pendingDifferences(plan).flatMap(({ differences }) => differences.map(({ path }) => path))).toEqual(
    expect.arrayContaining(['address on ens19', 'VIP']),
  );
  expect(causes).toContainEqual(
    expect.objectContaining({ severity: 'error', rule: expect.stringMatching(/^(link|address)-missing$/) }),
  );
  expect(await run.apply()).toMatchObject({ exit: 3 });
});

test('an extension beside a pinned schematic is a difference', async () => {
  const schematic = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';
  const run = await edited(`${FILE}image: { schematic: "${schematic}", extensions: [i915] }\n`);

  expect(await screenOf(run)).toContain('not in effect until `image.schematic`');
});

describe("a deleted object of Talos' manifests", () => {
  const text = FILE.replace('v1.12.11', 'v1.13.9');
  const saved = once(() => broughtUp(text));

  test('is restored', async () => {
    const run = await edited(text, {}, saved);
    await remove(run, PROXY);

    expect(await screenOf(run)).toContain('restore DaemonSet kube-system/kube-proxy');
    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect(await screenOf(run)).toBe(MATCHES);
  });

  test('stays deleted where another CNI may have replaced it', async () => {
    const run = await edited(text, {}, saved);
    const proxy = await run.withKubernetes(({ objects }) => objects.get(PROXY));
    run.put('/apis/apps/v1/namespaces/kube-system/daemonsets/cilium', {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'cilium', namespace: 'kube-system' },
      spec: proxy?.['spec'],
    });
    await remove(run, PROXY);

    expect(await rulesOf(run)).toContain('manifest-deleted');
    expect(await screenOf(run)).toMatch(/^No step is planned/);
  });
});

describe('a VM that the run creates', () => {
  const file = (talos: string, keys: string): string => `${FILE.replace('v1.12.11', talos).replace(/nodes:.*/s, '')}
proxmox: { url: "https://atlas.example:8006", token: { env: T }, node: atlas, memory: 8GiB, disk: 64GiB }
nodes: { cp-1: { role: controlplane, platform: metal, address: 10.0.4.11, proxmox: { vmid: 301 }, ${keys} } }
`;

  test.each(['v1.11.5', 'v1.13.8'])('gets no config for a link that it lacks, on Talos %s', async (talos) => {
    const run = await operatorWorld(file(talos, 'link: ens19'));

    expect(await run.apply()).toMatchObject({ exit: 4, message: expect.stringMatching(/ens19.*ens18/) });
    expect(run.applyModes).toEqual([]);
  });

  test('has eth0 with net.ifnames=0, also from an ISO that the file names later', async () => {
    const inside = await operatorWorld(file('v1.13.8', 'link: ens18'));
    const run = await operatorWorld(file('v1.13.9', 'link: eth0, image: { kernelArgs: [net.ifnames=0] }'), { inside });

    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect(await screenOf(run)).toBe(MATCHES);
  });
});

describe.each(['v1.12.11', 'v1.13.9'])('a custom installer on Talos %s', (talos) => {
  const [first, second] = ['a', 'b'].map((digit) => `one.lan/own/installer@sha256:${digit.repeat(64)}`);
  const file = (installer = ''): string =>
    FILE.replace('v1.12.11', talos).replace('S21 } }', `S21 } }, image: { installer: "${installer}" }`);
  const saved = once(() => broughtUp(file(first)));
  const upgrades = ({ events }: OperatorWorld): number =>
    events.filter(({ kind, step }) => kind === 'step-done' && step === 'upgrade/w-1').length;

  test('with a new digest is installed once, and is in doubt after a rollback', async () => {
    const run = await edited(file(second), {}, saved);

    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect([upgrades(run), await screenOf(run)]).toEqual([1, MATCHES]);

    expect(await run.work({ verb: 'rollback', node: 'w-1' })).toMatchObject({ exit: 0 });
    expect(await screenOf(run)).toContain('cannot tell');
  });

  test('that fails is still to be installed', async () => {
    const run = await edited(file(second), { confirmed: ['install:w-1'] }, saved);
    run.simulation.fault('w-1', { kind: 'install-fails', message: 'exit code 1' });

    expect(await run.apply()).toMatchObject({ exit: 3 });
    run.simulation.fault('w-1', { kind: 'heal' });
    expect(await run.apply()).toMatchObject({ exit: 0 });
    expect(upgrades(run)).toBe(1);
  });

  test('from a mirror is no upgrade', async () => {
    expect(await screenOf(await edited(file(first?.replace('one.lan/own', 'two.lan')), {}, saved))).toBe(MATCHES);
  });

  test.each([
    ['reboot:w-1', 2, 0],
    ['install:w-1', 0, 1],
    ['adopt:w-1/installer', 0, 0],
  ])(
    'without a record, as an earlier Ichor leaves it, and with %s ends with %i after %i upgrades',
    async (word, exit, count) => {
      const run = await edited(file(second), { confirmed: [word] }, saved);
      await run.withKubernetes(({ objects }) =>
        objects.merge(WORKER, { metadata: { annotations: { 'ichor.dev/installer': null } } }),
      );

      expect(await run.apply()).toMatchObject({ exit });
      expect(upgrades(run)).toBe(count);
    },
  );
});

test("a kubelet's upgrade is done only when its node's API server answers", async () => {
  const answers: boolean[] = [];
  const run: OperatorWorld = await edited(FILE.replace('v1.33.6', 'v1.34.1'), {
    onEvent({ kind, step }) {
      if (kind === 'step-done' && step === 'upgrade-kubernetes/cp-1/components')
        answers.push(apiServerAt(run.simulation, '10.0.4.11', 6443) !== undefined);
    },
  });

  expect(await run.apply()).toMatchObject({ exit: 0 });
  expect(answers).toEqual([true]);
  expect(run.events).toContainEqual(
    expect.objectContaining({ evidence: expect.stringMatching(/runs kubelet .*kube-apiserver.* restarted/) }),
  );
});

test('a deleted Node is no upgrade of Kubernetes', async () => {
  const run = await edited(FILE);
  await remove(run, WORKER);

  expect(await screenOf(run)).not.toMatch(/upgrade|image|matches/);
});

describe('a cluster with Cilium and without kube-proxy', () => {
  const text = FILE.replace('[1.1.1.1] }', '[1.1.1.1], cni: cilium, kubeProxy: false }');
  const saved = once(() => broughtUp(text));

  test.each(['w-1', 'cp-1'])('is not called new while %s is down', async (node) => {
    const run = await edited(text, {}, saved);
    run.simulation.power(node, 'off');

    const screen = await screenOf(run);

    expect(screen.split('\n')[0]).toMatch(/^wait for (w-1$|the nodes and, only if they are blank, )/);
    expect(screen).not.toMatch(/install (Talos|Cilium)/);
  });

  test('plans no update of kube-proxy', async () => {
    expect(await screenOf(await edited(text.replace('v1.33.6', 'v1.34.1'), {}, saved))).toContain('update CoreDNS');
  });

  test('gets Argo CD after the upgrade of its only control plane', async () => {
    const run = await edited(`${text.replace('v1.12.11', 'v1.13.9')}gitops: { argocd: {} }\n`, {}, saved);

    expect((await run.plan()).plan.steps.find(({ id }) => id === 'install-addon/gitops')?.waitsFor).toContain(
      'upgrade/cp-1',
    );
  });
});
