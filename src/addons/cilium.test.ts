import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../test/support/cluster-file.ts';
import { recipesOf } from './recipes.ts';

async function valuesOf(network: string): Promise<unknown> {
  const [recipe] = recipesOf(await loadSound(spoiled(['  vip:', `${network}\n  vip:`])));
  return recipe?.source.kind === 'chart' ? recipe.source.values : undefined;
}

// @proves S2-5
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
