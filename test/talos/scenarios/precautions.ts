/** What the runner does for every operation: the Lease, and the backup of the last copy of etcd. */
import { expect } from 'vitest';
import { at, configMap, configMapPath, specOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';

const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/ichor';

export const twoRuns: Scenario = {
  name: 'two-runs',
  title: 'of two computers that apply different values at once, one succeeds and the other names it',
  on: {},
  async run(lab) {
    const base = lab.file;
    const values = ['111', '222'];

    for (const value of values) {
      lab.edit((file) => file.patches.push({ machine: { sysctls: { 'net.ipv4.tcp_fin_timeout': value } } }), base);
      lab.writeFile(`${value}.yaml`, lab.readFile('cluster.yaml'));
    }

    const runs = await Promise.all(
      values.map((value) => lab.start(`apply --yes -f ${value}.yaml`, `computer-${value}`).ended),
    );

    expect(runs.map(({ code }) => code).toSorted()).toEqual([0, 4]);
    const won = runs.findIndex(({ code }) => code === 0);
    expect(runs[1 - won]?.text).toContain(`run ${runs[won]?.events[0]?.runId}`);
    expect(runs[1 - won]?.text).not.toContain('step-started');

    for (const node of lab.nodes) {
      const kind = 'runtime/KernelParamStatuses.runtime.talos.dev';
      expect(at(await specOf(lab, node, kind, 'proc.sys.net.ipv4.tcp_fin_timeout'), 'current')).toBe(values[won]);
    }

    expect(await lab.witness.get(LEASE)).toBeUndefined();
    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

export const lastCopy: Scenario = {
  name: 'last-copy',
  title: 'a reset of the only control plane saves etcd first, and recover brings that back without its Lease',
  on: { controlPlanes: 1 },
  async run(lab) {
    await lab.witness.put(configMapPath('before-reset'), configMap('before-reset'));

    const { text } = await lab.ichor('reset cp-1 EPHEMERAL --no-graceful --yes --confirm erase:cp-1');
    await lab.ichor(`recover --snapshot ${/saved as (\S+)/.exec(text)?.[1]} --yes`);

    expect(await lab.witness.get(configMapPath('before-reset'))).toBeDefined();
    expect(await lab.witness.get(LEASE)).toBeUndefined();
  },
};
