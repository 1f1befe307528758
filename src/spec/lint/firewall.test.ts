import { expect, test } from 'vitest';
import { lintWith } from '../../../test/support/linted.ts';

const BLOCK = '{ apiVersion: v1alpha1, kind: NetworkDefaultActionConfig, ingress: block }';
const rule = (name: string, ports: string, source = 'subnet: 10.0.4.0/24', protocol = 'tcp'): string =>
  `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: ${name}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ ${source} }] }`;
const TALOS = rule('talos', '50000-50001, 2379-2380, 6443');
const KUBESPAN = '{ apiVersion: v1alpha1, kind: KubeSpanConfig, enabled: true }';
const KUBELET = rule('kubelet', '10250');
const VXLAN = rule('vxlan', '4789', undefined, 'udp');

test.each([
  ['all that is needed', [BLOCK, TALOS, KUBELET, VXLAN], []],
  ['no rule for the kubelet', [BLOCK, TALOS, VXLAN], ['TCP port 10250 for `cp-2`']],
  ['the tunnel as TCP', [BLOCK, TALOS, KUBELET, rule('vxlan', '4789')], ['UDP port 4789 for `cp-2`']],
  ['a rule alone, for others', [rule('admin', '10250', 'subnet: 10.9.0.0/24')], ['TCP port 10250 for `cp-2`']],
  ['a rule alone, for a port of its own', [rule('web', '8080', 'subnet: 10.9.0.0/24')], []],
  ['etcd for control planes only', [rule('etcd', '2379-2380', 'subnet: 10.0.4.100/30')], []],
  ['a worker left out', [rule('trustd', '50001', 'subnet: 10.0.4.0/24, except: 10.0.4.111/32')], ['50001 for `w-1`']],
  ['KubeSpan', [BLOCK, KUBESPAN, rule('kubespan', '51820', undefined, 'udp')], []],
  ['KubeSpan without its port', [BLOCK, KUBESPAN], ['UDP port 51820']],
  ['no flannel, by a patch', [BLOCK, TALOS, KUBELET, '{ cluster: { network: { cni: { name: none } } } }'], []],
])('firewall: %s', async (_, patches, expected) => {
  const findings = await lintWith(`patches:\n${patches.map((patch) => `  - ${patch}\n`).join('')}`);

  const found = findings.filter(({ rule: name }) => name === 'firewall-closes-port');
  expect(found.map(({ message }) => message)).toEqual(expected.map((text) => expect.stringContaining(text)));
  for (const { where } of found) expect(where?.line).toBe(16);
});
