/** Credentials with fewer rights, judged by Talos' and Kubernetes' own authorization. */
import { expect } from 'vitest';
import type { Scenario } from '../lab/scenario.ts';

export const limitedAccess: Scenario = {
  name: 'limited-access',
  title: "a reader's talosctl and kubectl read and cannot write, and the admin's contexts stay current",
  on: {},
  isRealOnly: true,
  async run(lab) {
    const { real } = lab;
    const run = (line: string): Promise<string> => real.output('timeout', '30', ...line.split(' '));
    const contextOf = async (line: string): Promise<string> =>
      /context (\S+@\S+)/.exec((await lab.ichor(line)).text)?.[1] ?? '';
    const talosctl = `talosctl --nodes ${real.addressOf(lab.controlPlanes[0] ?? '')}`;

    const reader = `${talosctl} --context ${await contextOf('talosconfig --role os:reader')}`;
    const viewer = `kubectl --context ${await contextOf('kubeconfig --group viewers')}`;

    expect(await run(`${reader} services`)).toContain('etcd');
    await expect(run(`${reader} service kubelet restart`)).rejects.toThrow('not authorized');
    await expect(run(`${reader} get machineconfig`)).rejects.toThrow('not authorized');
    expect(await run(`${talosctl} get machineconfig`)).toContain('v1alpha1');

    await expect(run(`${viewer} get services`)).rejects.toThrow('forbidden');
    await run('kubectl create clusterrolebinding viewers-view --clusterrole view --group viewers');
    await lab.eventually(async () => expect(await run(`${viewer} get services`)).toContain('kubernetes'));
    await expect(run(`${viewer} create configmap written`)).rejects.toThrow('forbidden');
    await expect(run(`${viewer} get secrets`)).rejects.toThrow('forbidden');
    await run('kubectl delete clusterrolebinding viewers-view');
  },
};
