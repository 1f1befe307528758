/** Which nodes a plan upgrades, in which order, and which it leaves alone. */
import { describe, expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { smallImage } from '../../../test/support/small-world.ts';
import { read } from '../../observe/facts/observation.ts';
import { subplanForNodes, type Plan } from '../core/plan/plan.ts';
import { bench, NEW, OLD, partsOf, planOf, run } from '../../../test/support/upgrade-bench.ts';
import type { RunDeps } from '../core/runner/operation.ts';
import { readOperation } from '../core/runner/reading.ts';
import { converge } from '../apply/converge-operation.ts';
import { probed } from '../../../test/support/probed.ts';

function waits({ steps }: Plan): readonly (readonly [string, readonly string[]])[] {
  return steps.map(({ id, waitsFor }) => [id, waitsFor]);
}

describe('the plan', () => {
  test('a new schematic upgrades control planes one by one, then workers in parallel up to the limit', async () => {
    const plan = await planOf(bench(smallCluster({ controlPlanes: 3, workers: 4, maxUnavailable: 2 })));

    expect(waits(plan)).toEqual([
      ['probe-pods/before', []],
      ['save-etcd', []],
      ['upgrade/cp-1', ['probe-pods/before', 'save-etcd']],
      ['probe-pods/first', ['save-etcd', 'upgrade/cp-1']],
      ['upgrade/cp-2', ['save-etcd', 'upgrade/cp-1', 'probe-pods/first']],
      ['upgrade/cp-3', ['save-etcd', 'upgrade/cp-2', 'probe-pods/first']],
      ['upgrade/w-1', ['upgrade/cp-3', 'probe-pods/first']],
      ['probe-pods/first-2', ['upgrade/cp-3', 'upgrade/cp-1', 'upgrade/w-1', 'probe-pods/first']],
      ['upgrade/w-2', ['upgrade/cp-3', 'probe-pods/first-2']],
      ['upgrade/w-3', ['upgrade/w-1', 'probe-pods/first-2']],
      ['upgrade/w-4', ['upgrade/w-1', 'upgrade/w-2', 'probe-pods/first-2']],
      ['probe-pods/after', ['upgrade/w-3', 'upgrade/w-4']],
    ]);
    expect(plan.steps[2]).toMatchObject({
      impact: 'upgrade',
      args: { installer: NEW.installer, fromSchematic: OLD.schematicId, schematic: NEW.schematicId },
      reason: {
        spec: expect.stringMatching(/^cluster\.yaml:/),
        fact: expect.stringContaining('schematic aaaaaaaaaaaa → bbbbbbbbbbbb'),
      },
    });
  });

  test('a node whose `install.disk` does not select its system disk is not upgraded', async () => {
    const nodes = { 'w-1': { install: { device: '/dev/sdb', wipe: false } } };
    const on = bench(smallCluster({ controlPlanes: 1, workers: 1, nodes }));
    on.confirmed = ['reboot:cp-1'];
    const parts = partsOf(on);
    const disks = ['nvme0n1', 'sdb'].map((name) => ({
      name,
      devPath: `/dev/${name}`,
      sizeBytes: 1e12,
      readonly: false,
      cdrom: false,
      contents: [],
    }));
    const observer: RunDeps['observer'] = {
      async observe(request, signal) {
        const seen = await parts.observer.observe(request, signal);
        const with2 = seen.nodes.map((node) => ({ ...node, facts: { ...node.facts, disks: read(disks, 'test') } }));
        return { ...seen, nodes: with2 };
      },
    };

    const { plan } = await on.clock.run(
      readOperation({ ...parts, observer }, converge(), new AbortController().signal),
    );

    expect(plan.steps.map(({ id }) => id)).toEqual(probed(['save-etcd', 'upgrade/cp-1']));
    expect(plan.findings.filter(({ node }) => node === 'w-1')).toContainEqual(
      expect.objectContaining({ severity: 'error', rule: 'install-disk-is-another' }),
    );
  });

  test('a node that always boots from the network gets a notice about its boot server', async () => {
    const nodes = { 'w-1': { boot: { primary: 'pxe', persistent: true } } } as const;

    const plan = await planOf(bench(smallCluster({ controlPlanes: 3, workers: 2, nodes })));

    expect(plan.steps.filter(({ args }) => args['persistentBoot'] === true).map(({ id }) => id)).toEqual([
      'upgrade/w-1',
    ]);
    expect(plan.findings).toMatchObject([{ severity: 'notice', rule: 'boot-server-follows', node: 'w-1' }]);
  });

  test('a node that already runs the desired image gets no step', async () => {
    const on = bench(smallCluster({ controlPlanes: 3, workers: 1 }), OLD);

    expect(await planOf(on)).toMatchObject({ steps: [], differences: [], findings: [] });
  });

  test('control planes selected with --node are still upgraded one by one', async () => {
    const plan = subplanForNodes(await planOf(bench(smallCluster({ controlPlanes: 3 }))), new Set(['cp-1', 'cp-3']));

    expect(waits(plan)).toEqual([
      ['probe-pods/before', []],
      ['save-etcd', []],
      ['upgrade/cp-1', ['probe-pods/before', 'save-etcd']],
      ['probe-pods/first', ['save-etcd', 'upgrade/cp-1']],
      ['upgrade/cp-3', ['save-etcd', 'upgrade/cp-1', 'probe-pods/first']],
      ['probe-pods/after', ['upgrade/cp-3']],
    ]);
  });

  test('no node is upgraded while a control plane is down, and the plan explains the wait', async () => {
    const on = bench(smallCluster({ controlPlanes: 3, workers: 1 }));
    on.world.machine('cp-2').isOn = false;

    const plan = await planOf(on);

    expect(plan.steps.filter(({ kind }) => kind === 'upgrade')).toEqual([]);
    expect(plan.differences).toMatchObject([
      { node: 'cp-1', why: 'it waits until cp-2 is back' },
      { node: 'cp-3' },
      { node: 'w-1' },
    ]);
  });

  test('an upgrade across two minors goes through the intermediate minor first', async () => {
    const on = bench(smallCluster({ controlPlanes: 1, workers: 1 }), smallImage('a', 'v1.14.1'));
    on.world.grow(smallImage('a', 'v1.12.11'));

    const plan = await planOf(on);

    expect(plan.path?.map(({ version }) => version)).toEqual(['v1.13.14', 'v1.14.1']);
    expect(plan.steps.flatMap(({ args }) => args['talos'] ?? [])).toEqual(['v1.13.14', 'v1.13.14']);
  });

  test.each([['v1.13.9', 'v1.12.11', 'talos-downgrade', 'rollback']])(
    'from %s to %s is refused: %s',
    async (from, to, rule, hint) => {
      const on = bench(smallCluster({ controlPlanes: 1, workers: 1 }), smallImage('a', to));
      on.world.grow(smallImage('a', from));

      const plan = await planOf(on);
      const result = await run(on);

      expect(plan.steps).toEqual([]);
      expect(plan.findings.filter((finding) => finding.rule === rule)).toMatchObject([
        { severity: 'error', node: 'cp-1', hint: expect.stringContaining(hint) },
        { severity: 'error', node: 'w-1' },
      ]);
      expect(result.exit).toBe(4);
      expect(on.world.calls).toEqual([]);
    },
  );

  test('a Talos version that does not support the running Kubernetes is refused', async () => {
    const on = bench(smallCluster({ controlPlanes: 1, workers: 1 }), smallImage('a', 'v1.12.11'));
    on.world.grow(smallImage('a', 'v1.12.5'));

    expect((await planOf(on)).findings).toMatchObject([
      { rule: 'kubernetes-outside-range', severity: 'error' },
      { rule: 'kubernetes-outside-range' },
    ]);
  });

  test('with two voters, neither control plane is upgraded, but the workers are', async () => {
    const plan = await planOf(bench(smallCluster({ controlPlanes: 2, workers: 1 })));

    expect(plan.steps.map(({ id }) => id)).toEqual(probed(['upgrade/w-1']));
    expect(plan.differences.map(({ node, why }) => [node, why.includes('third control plane')])).toEqual([
      ['cp-1', true],
      ['cp-2', true],
    ]);
  });
});
