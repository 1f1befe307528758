/** Changes that only the probe's pods show to be wrong. */
import { expect } from 'vitest';
import { parse } from 'yaml';
import { guideFirewall } from '../../support/guide-firewall.ts';
import { addressOf, SITE } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { kubectl, talosctl } from './doctor.ts';

function patchNode(lab: Lab, node: string, patch: object): void {
  lab.edit((file) => (file.nodes[node] = { ...file.nodes[node], patches: [patch] }));
}

export const wrongClusterDns: Scenario = {
  name: 'wrong-cluster-dns',
  title: 'a kubelet setting that breaks DNS does not end with "done", also on another computer',
  on: {},
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const base = lab.file;
    const node = lab.nodes.at(-1) ?? '';
    lab.edit((file) => (file['limits'] = { onFailure: 'stop' }));
    patchNode(lab, node, { machine: { kubelet: { clusterDNS: ['10.96.0.53'] } } });
    const broken = new RegExp(`the test pods to pass \\(pods on ${node} cannot resolve`);
    await lab.ichorUntil('apply --yes', broken);

    const other = lab.start('apply --yes', 'other');
    expect(await other.says(broken)).toBe(true);
    expect((await other.stop()).text).not.toContain('DNS before the change');

    await lab.ichor('apply --yes', 3);
    const { text } = await lab.ichor('status', 3);
    expect(text).toContain('ichor doctor --probe');
    expect(text).not.toContain('ichor reboot');

    lab.write(base);
    expect((await lab.ichor('apply --yes')).text).toMatch(/step-done: pod traffic, Services and DNS work/);
    await lab.ichor('status');
  },
};

/** An address that no node has in the file. */
const OTHER_SOURCE = '10.5.0.213';
const KUBELET_RULE = {
  apiVersion: 'v1alpha1',
  kind: 'NetworkRuleConfig',
  name: 'kubelet',
  portSelector: { ports: [10_250], protocol: 'tcp' },
  ingress: [{ subnet: '10.5.0.0/27' }, { subnet: '10.244.0.0/16' }],
};

export const firewallTrial: Scenario = {
  name: 'firewall-trial',
  title: 'a firewall that looks right in the file is kept only if the other nodes still reach the kubelet',
  on: { controlPlanes: 3 },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const base = lab.file;
    const inNetworkOf = (node: string, line: string) => lab.real.inNetworkOf(node, ...line.split(' '));
    const config = () => talosctl(lab, 'cp-2', 'get', 'machineconfig', 'v1alpha1', '--output=jsonpath={.spec}');
    inNetworkOf('cp-2', `ip route add ${OTHER_SOURCE} via ${addressOf('cp-3')}`);
    inNetworkOf(
      'cp-3',
      `nft add table ip source ; add chain ip source out { type nat hook postrouting priority 50 ; } ; add rule ip source out ip daddr ${addressOf('cp-2')} tcp dport 10250 snat to ${OTHER_SOURCE}`,
    );
    patchNode(lab, 'cp-2', KUBELET_RULE);

    expect((await lab.ichor('apply --yes', 3)).text).toContain('was not kept: cp-3 cannot reach its kubelet');
    expect(await config()).not.toContain('NetworkRuleConfig');

    inNetworkOf('cp-3', 'nft delete table ip source');
    inNetworkOf('cp-2', `ip route delete ${OTHER_SOURCE}`);
    expect((await lab.ichor('apply --yes')).text).not.toContain('not tested: whether');
    expect(await config()).toContain('NetworkRuleConfig');

    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

export const firewallOfGuide: Scenario = {
  name: 'firewall-guide',
  title: "the guide's firewall passes its trial, and a pod reaches its own kubelet only with the pods' range",
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const base = lab.file;
    const firewall = guideFirewall(SITE.subnet);
    const setFirewall = (node: string, text: string): void =>
      lab.edit((file) => Object.assign(file.nodes[node] ?? {}, parse(text)));
    const script = `timeout 6 nc -w 3 ${addressOf('w-1')} 10250 < /dev/null && echo open || echo closed`;
    const callKubelet = () => kubectl(lab, 'exec', 'caller', '--', 'sh', '-c', script);
    const overrides = `--overrides=${JSON.stringify({ spec: { nodeName: 'w-1' } })}`;
    await kubectl(lab, 'run', 'caller', '--image=busybox', overrides, '--', 'sleep', '3600');
    await lab.eventually(async () => expect(await callKubelet()).toContain('open'));

    for (const node of lab.nodes) setFirewall(node, firewall);
    const { text } = await lab.ichor('apply --yes --confirm interrupt:cp-1');
    expect(text).not.toMatch(/not tested: whether|cannot reach its|firewall-closes-port/);
    expect(await callKubelet()).toContain('open');

    setFirewall('w-1', firewall.replaceAll(', { subnet: 10.244.0.0/16 }', ''));
    expect((await lab.ichor('apply --yes')).text).toContain('its own pods cannot reach its kubelet');
    expect(await callKubelet()).toContain('closed');

    await kubectl(lab, 'delete', 'pod', 'caller', '--force');
    lab.write(base);
    await lab.ichor('apply --yes --confirm interrupt:cp-1');
  },
};
