import { expect, test } from 'vitest';
import { lint, rules } from '../../../test/support/linted.ts';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';

const withNetwork = (text: string): readonly [string, string] => ['  vip:', `${text}\n  vip:`];

test.each([
  ['  cni: cilium', []],
  ['  cni: cilium\n  kubeProxy: false', []],
  ['  cni: calico\n  kubeProxy: false', ['error no-kube-proxy']],
  ['  cni: { cilium: { values: { kubeProxyReplacement: true } } }', ['warning kube-proxy-replacement']],
  [
    '  cni: { calico: { values: { calicoNetwork: { linuxDataplane: BPF } } } }\n  kubeProxy: false',
    ['warning addon-values'],
  ],
  [
    '  cni: { cilium: { values: { kubeProxyReplacement: "false" } } }\n  kubeProxy: false',
    ['error kube-proxy-replacement'],
  ],
])('kube-proxy and the CNI: %s', async (text, expected) => {
  expect(rules(await lint(withNetwork(text)))).toEqual(expected);
});

test('a custom chart is resolved against the cluster file’s folder, and the release is named after the chart', async () => {
  const { network } = await loadSound(
    spoiled(withNetwork('  cni: { chart: { name: ./charts/ovn/, values: { a: 1 } } }')),
  );
  expect(network.cni).toEqual({
    kind: 'none',
    install: {
      product: 'chart',
      values: { a: 1 },
      chart: { name: 'charts/ovn/', release: 'ovn', namespace: 'kube-system' },
    },
  });
});
