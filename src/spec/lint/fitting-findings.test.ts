/** Findings that must stay silent where the cluster has what they ask for. */
import { expect, test } from 'vitest';
import { checked, document } from '../../../test/support/checked.ts';

const severities = async (rule: string, ...variations: readonly string[]) =>
  (await checked(...variations)).filter((finding) => finding.rule === rule).map(({ severity }) => severity);

test.each([
  ['k8s: { apiServerURLs: "https://10.0.4.101:6443" }', []],
  ['k8sServiceHost: 10.0.4.101, k8sServicePort: 6443', []],
  ['k8sServiceHost: localhost, k8sServicePort: 7445', ['warning']],
])('without KubePrism and kube-proxy, the values `%s` of Cilium give %j', async (values, expected) => {
  const network = `network: { kubeProxy: false, kubePrism: false, cni: { cilium: { values: { ${values} } } } }`;

  expect(await severities('kubeprism-off', network)).toEqual(expected);
  expect((await checked(network)).some(({ message }) => message.includes('agents cannot reach'))).toBe(false);
});

test('a port of a bond needs no address, but another link with an MTU does', async () => {
  const port = (name: string): string => document('LinkConfig', `name: ${name}, mtu: 9000`);
  const bond = document(
    'BondConfig',
    'name: bond1, links: [eth2, eth3], bondMode: active-backup, addresses: [{ address: 10.9.0.2/24 }]',
  );
  const found = (...names: readonly string[]) =>
    severities('link-without-address', `w: { patches: [${[bond, ...names.map(port)].join(', ')}] }`);

  expect(await found('eth2', 'eth3')).toEqual([]);
  expect(await found('eth2', 'eth4')).toEqual(['notice']);
});
