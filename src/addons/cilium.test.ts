import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../test/support/cluster-file.ts';
import { fieldsOf } from '../base/record.ts';
import type { LiveAddon } from './live-addon.ts';
import { recipesOf } from './recipes.ts';
import { buildChartRequest, releaseChanges } from './release-changes.ts';

async function valuesOf(network: string): Promise<unknown> {
  const [recipe] = recipesOf(await loadSound(spoiled(['  vip:', `${network}\n  vip:`])));
  return recipe?.source.kind === 'chart' ? recipe.source.values : undefined;
}

test('Cilium gets the values that Talos needs, and reaches the API without a Service address if kube-proxy is off', async () => {
  const values = await valuesOf('  cni: cilium\n  kubeProxy: false');
  expect(values).toMatchObject({
    ipam: { mode: 'kubernetes' },
    kubeProxyReplacement: true,
    k8sServiceHost: 'localhost',
    k8sServicePort: 7445,
    cgroup: { autoMount: { enabled: false }, hostRoot: '/sys/fs/cgroup' },
  });
  expect(JSON.stringify(values)).not.toContain('SYS_MODULE');
  expect(await valuesOf('  cni: cilium')).not.toHaveProperty('k8sServiceHost');
});

test('octal numbers in values are parsed as Helm parses them', async () => {
  const written = '  cni: { cilium: { values: { mode: 0400, other: 0o400, port: 80, text: "0400" } } }';
  expect(await valuesOf(written)).toMatchObject({ mode: 256, other: 256, port: 80, text: '0400' });
});

test('values in the cluster file override the defaults, and CoreDNS works with eBPF masquerading', async () => {
  const written = 'values: { hubble: { enabled: false }, bpf: { masquerade: true }, cgroup: { hostRoot: /x } }';
  expect(await valuesOf(`  kubeProxy: false\n  cni: { cilium: { version: "1.19.6", ${written} } }`)).toMatchObject({
    hubble: { enabled: false },
    bpf: { masquerade: true, hostLegacyRouting: true },
    cgroup: { autoMount: { enabled: false }, hostRoot: '/x' },
  });
});

test.each([
  ['1.18.12', false],
  ['1.19.6', true],
  ['1.20.0', true],
])('the agent gets SYSLOG only if chart %s grants it: %s', async (version, isGranted) => {
  const [recipe] = recipesOf(await loadSound(spoiled(['  vip:', '  cni: cilium\n  vip:'])));
  expect(JSON.stringify(recipe?.sourceFor?.(version).values).includes('SYSLOG')).toBe(isGranted);
});

const IPV6 = ['fd00:10:244::/56'];
const IPV6_TUNNEL = { underlayProtocol: 'ipv6' };

test.each([
  ['a new IPv6-only cluster', { pods: IPV6, version: '1.19.6', running: undefined }, 'ipv6'],
  ['a new IPv6-only cluster with 1.20', { pods: IPV6, version: '1.20.0', running: undefined }, undefined],
  ['a new dual-stack cluster', { pods: ['10.244.0.0/16', ...IPV6], version: '1.19.6', running: undefined }, undefined],
  ['a release without the value', { pods: IPV6, version: '1.19.6', running: {} }, undefined],
  ['a release with the value', { pods: IPV6, version: '1.19.6', running: IPV6_TUNNEL }, 'ipv6'],
  ['a release with the value at 1.20', { pods: IPV6, version: '1.20.0', running: IPV6_TUNNEL }, 'ipv6'],
])('`underlayProtocol` of %s', async (_, { pods, version, running }, expected) => {
  const sound = await loadSound(spoiled(['  vip:', `  cni: { cilium: { version: "${version}" } }\n  vip:`]));
  const [recipe] = recipesOf({ ...sound, network: { ...sound.network, pods } });
  if (recipe?.source.kind !== 'chart') throw new Error('the file has no chart');

  const release = running && { name: 'cilium', status: 'deployed', values: { ...recipe.source.values, ...running } };
  const otherOwner = running && { kind: 'helm' };
  const addon = { release, latest: release, otherOwner } as unknown as LiveAddon;

  expect(buildChartRequest(recipe, addon)?.values['underlayProtocol']).toBe(expected);
  expect(releaseChanges(recipe, addon)).toEqual(running ? [] : ['create the Helm release cilium']);
});

test.each([
  ['1.20.6', 'bpf: { datapathMode: netkit }', undefined],
  ['1.21.0', 'bpf: { datapathMode: netkit }', false],
  ['1.21.0-pre.4', 'enableIPv4BIGTCP: true', false],
  ['1.22.x', 'bandwidthManager: { enabled: true, bbr: true }', false],
  ['1.21.0', 'bandwidthManager: { enabled: true }', undefined],
  ['1.21.0', 'bpf: { masquerade: true }', true],
  ['1.21.0', 'bpf: { datapathMode: netkit, hostLegacyRouting: true }', true],
])('chart %s with %s gets `bpf.hostLegacyRouting: %s`', async (version, values, expected) => {
  const network = `  kubeProxy: false\n  cni: { cilium: { values: { ${values} } } }\n  vip:`;
  const [recipe] = recipesOf(await loadSound(spoiled(['  vip:', network])));

  expect(fieldsOf(recipe?.sourceFor?.(version).values['bpf'])['hostLegacyRouting']).toBe(expected);
});
