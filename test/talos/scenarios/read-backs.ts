/** The read-backs against real resources: a wrong one would call a good setting "not in effect". */
import { expect } from 'vitest';
import { SITE, type ClusterFile } from '../cluster/site.ts';
import type { Scenario } from '../lab/scenario.ts';

const KUBE_PROXY = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy';

export const readBacks: Scenario = {
  name: 'read-backs',
  title: 'many keys are seen in effect, a setting for a missing link is not, and a deleted kube-proxy is restored',
  on: { controlPlanes: 1, workers: 0, isBlank: true },
  makesFaults: true,
  async run(lab) {
    lab.edit(setManyKeys);
    const good = lab.file;
    lab.edit((file) =>
      file.patches.push(document('LinkConfig', { name: 'eth7', addresses: [{ address: '10.9.0.1/24' }] })),
    );

    const { text } = await lab.ichor('apply --yes', 2);

    expect(text).toMatch(/not in effect on cp-1: address on eth7: 10\.9\.0\.1\/24 \|/);

    lab.write(good);
    await lab.witness.remove(KUBE_PROXY);

    expect((await lab.ichor('plan', 2)).text).toContain('restore DaemonSet kube-system/kube-proxy');
    await lab.ichor('apply --yes --confirm interrupt:cp-1');

    expect(await lab.witness.get(KUBE_PROXY)).toBeDefined();
    expect((await lab.ichor('plan')).text).toContain('every node matches the file');
  },
};

function setManyKeys(file: ClusterFile): void {
  Object.assign(file, {
    scheduling: true,
    certSANs: ['Api.lab.test', '10.5.0.99'],
    labels: { tier: 'gold', rack: '7' },
    annotations: { owner: 'ops' },
    taints: { special: { value: 'yes', effect: 'PreferNoSchedule' } },
  });
  Object.assign(file.network, {
    timeservers: [SITE.nameservers[0]],
    searchDomains: ['lab.test'],
    pods: '10.200.0.0/16',
    services: '10.100.0.0/16',
    domain: 'lab.local',
    kubePrism: { port: 7446 },
  });
  const routes = [{ network: '10.7.0.0/16', gateway: SITE.gateway }, { network: '10.10.0.0/16' }];
  const links = [{ name: 'eth0', mtu: 1400, addresses: ['10.6.0.11/24'], routes }];
  Object.assign(file.nodes['cp-1'] ?? {}, { link: 'eth0', links });
  file.patches.push(
    { machine: { sysctls: { 'net.ipv4.tcp_rmem': '4096 87380 6291456' }, kubelet: { extraConfig: { maxPods: 150 } } } },
    document('BridgeConfig', { name: 'br7', mtu: 1300 }),
    document('DHCPv4Config', { name: 'br7' }),
  );
}

function document(kind: string, fields: object): object {
  return { apiVersion: 'v1alpha1', kind, ...fields };
}
