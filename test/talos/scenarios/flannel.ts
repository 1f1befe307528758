/** Real flannel: as Talos installs it, and from a chart that Helm installs from inside the cluster. */
import { resolve } from 'node:path';
import { expect } from 'vitest';
import { buildReal } from '../../support/real.ts';
import { SITE } from '../cluster/site.ts';
import { at, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { filter, kubectl } from './doctor.ts';

const CLUSTER = { controlPlanes: 1, workers: 1, hasControllers: true };

export const flannel: Scenario = {
  name: 'flannel',
  title: "flannel carries pod traffic between nodes, the doctor's probe tests it, and a killed probe's pods go away",
  on: CLUSTER,
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const probeObjects = (): Promise<string> =>
      kubectl(lab, 'get', 'pods,services,jobs,networkpolicies', '-A', '--selector=ichor.dev/probe', '--output=name');
    const unblock = filter(lab, 'w-1', 'input', 'udp dport 4789 drop');
    const killed = lab.start('doctor --probe');
    await lab.eventually(async () => expect(await probeObjects()).toContain('pod/'));
    expect((await killed.stop('SIGKILL')).code).toBeNull();

    await lab.start('doctor --probe --report blocked.json').ended;
    await unblock();
    expect.soft(JSON.parse(lab.readFile('blocked.json')).causes[0]).toMatchObject({ rule: 'pod-traffic-fails' });

    await expectTunnel(lab, 4789);

    expect(await probeObjects(), 'the objects of the killed probe').toContain('pod/');
    await lab.eventually(async () => expect(await probeObjects()).toBe(''), 360_000);
  },
};

export const lateFlannel: Scenario = {
  name: 'late-flannel',
  title: 'a cluster that was created without a CNI gets flannel',
  on: { controlPlanes: 1, workers: 1, isBlank: true },
  // No application runs without a CNI.
  makesFaults: true,
  async run(lab) {
    lab.edit((file) => (file.network['cni'] = 'none'));
    await lab.ichor('apply --yes');
    lab.edit((file) => (file.network['cni'] = 'flannel'));

    expect((await lab.ichor('apply --yes')).text).toContain('flannel is ready');
    await lab.application.check();
  },
};

export const helmPod: Scenario = {
  name: 'helm-pod',
  title: 'without Helm on the PATH, a pod installs the CNI and changes it, and leaves nothing behind',
  on: { ...CLUSTER, isBlank: true },
  isRealOnly: true,
  async run(lab) {
    await expect(lab.real.output('sh', '-c', 'command -v helm'), 'take Helm off the PATH').rejects.toThrow('ended');
    const program = await buildReal('helm');
    const helm = (...args: readonly string[]): Promise<string> => lab.real.output(program, ...args);

    // The registry serves every file of its folder.
    await helm('package', resolve('test/fixtures/charts/flannel'), '--destination=registry/charts');
    await helm('repo', 'index', 'registry/charts');
    const chart = { name: 'flannel', version: '1.0.0', repository: `http://${SITE.registry.address}:5000/v2/charts` };

    for (const port of [8472, 4789]) {
      lab.edit((file) => (file.network['cni'] = { chart: { ...chart, values: { port } } }));
      await lab.ichor('apply --yes');

      const kinds = 'pods,jobs,secrets,serviceaccounts,roles,rolebindings,clusterroles,clusterrolebindings';
      expect.soft(await kubectl(lab, 'get', kinds, '-A', '--output=name')).not.toContain('ichor-helm');
      await expectTunnel(lab, port);
    }

    const history = JSON.parse(await helm('history', 'flannel', '--namespace=kube-system', '--output=json'));
    expect(listAt(history).map((revision) => at(revision, 'status'))).toEqual(['superseded', 'deployed']);
  },
};

/** The probe passes, and its 64 KiB from pod to pod arrive at each node through VXLAN on this port. */
async function expectTunnel(lab: Lab, port: number): Promise<void> {
  const link = (node: string): unknown =>
    JSON.parse(lab.real.inNetworkOf(node, 'ip', '-json', '-details', '-stats', 'link', 'show', 'flannel.1'))[0];
  const received = (node: string): number => Number(at(link(node), 'stats64', 'rx', 'bytes'));
  const before = new Map(lab.nodes.map((node) => [node, received(node)]));

  await lab.ichor('doctor --probe');

  for (const [node, bytes] of before) {
    expect(at(link(node), 'linkinfo'), node).toMatchObject({ info_kind: 'vxlan', info_data: { port } });
    expect(received(node) - bytes, node).toBeGreaterThan(65_536);
  }
}
