import { expect, test } from 'vitest';
import { load, places, SOUND, spoiled } from '../../../test/support/cluster-file.ts';
import { configOf } from '../../render/configured.ts';
import { vipOfTalos } from '../vip.ts';

const withFeature = (options: string, text = SOUND): string => `${text}features: { kube-vip: ${options} }\n`;

test.each([
  ['v1.11.6', 'v1.34.3'],
  ['v1.13.9', 'v1.36.3'],
  ['v1.14.0', 'v1.36.3'],
] as const)(
  'with kube-vip, Talos %s neither announces the VIP nor uses it as a node address',
  async (talos, kubernetes) => {
    const { cluster, findings } = await load(
      withFeature('{ install: true }', spoiled(['v1.13.9', talos], ['v1.36.3', kubernetes])),
    );
    const configs = cluster?.nodes.map((node) => configOf(cluster, node)) ?? [];

    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect(cluster && vipOfTalos(cluster)).toBeUndefined();
    expect(configs.map((config) => config?.vips)).toEqual([[], [], [], []]);
    expect(configs.map((config) => config?.nodeSubnets)).toEqual([
      ...Array.from({ length: 3 }, () => ['10.0.4.0/24', '!10.0.4.100/32']),
      ['10.0.4.111/32'],
    ]);
    expect(configs[0]?.etcdSubnets).toEqual(['10.0.4.0/24', '!10.0.4.100/32']);
  },
);

test('subnet filters in a patch must exclude the VIP in their last entry', async () => {
  const of = async (subnets: string): Promise<readonly string[]> => {
    const patch = `patches: [{ machine: { kubelet: { nodeIP: { validSubnets: ${subnets} } } } }, { cluster: { etcd: { advertisedSubnets: ${subnets} } } }]\n`;
    return (await load(withFeature('{ install: true }') + patch)).findings.map(({ rule }) => rule);
  };
  expect(await of('[10.0.0.0/16, "!10.0.4.100"]')).toEqual([]);
  expect(await of('["!10.0.4.100", 10.0.0.0/16]')).toEqual(['kube-vip']);
});

test('the VIP stays excluded if the tailscale feature is also enabled', async () => {
  const features = 'features: { kube-vip: true, tailscale: { authKey: { env: KEY }, expires: 2036-12-31 } }\n';
  const { findings } = await load(SOUND + features);
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
});

test.each([
  ['a link of a tailnet', withFeature('{ link: tailscale0 }'), /tailscale0, a tunnel without layer 2/],
  ['one control plane alone', withFeature('{ nodes: [cp-1] }'), /`cp-2`, `cp-3` could mistake the VIP/],
  ['no address', withFeature('true', spoiled(['  vip: 10.0.4.100\n', ''])), /no `network.vip`/],
  ['no subnet', withFeature('true', spoiled(['  subnet: 10.0.4.0/24\n', ''])), /no `network.subnet`/],
])('kube-vip with %s is refused', async (_, text, message) => {
  const { findings } = await load(text);
  expect(findings.filter(({ rule }) => rule === 'kube-vip')).toMatchObject([
    { severity: 'error', message: expect.stringMatching(message) },
  ]);
});

test('with kube-vip, a Talos VIP in a patch is an error at its position', async () => {
  const patch = 'patches: [{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.100, link: primary }]\n';
  const { findings } = await load(withFeature('true') + patch);
  const both = findings.filter(({ rule }) => rule === 'vip-both');
  expect(both[0]?.message).toContain('two nodes would have the same address');
  expect(places(both)[0]).toMatch(/^error vip-both 16:/);
});
