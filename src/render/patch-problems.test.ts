import { expect, test } from 'vitest';
import { loadCluster } from '../spec/load.ts';
import { unknownPatchKeys } from './patch-problems.ts';

const CLUSTER = `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101/24, install: { disk: nvme } }
patches:
`;

async function problems(patches: string): Promise<readonly string[]> {
  const readFile = (path: string) => (path === 'p.yaml' ? 'machine:\n  sysctl: { a: "1" }\n' : CLUSTER + patches);
  const { cluster } = await loadCluster({ path: 'cluster.yaml', readFile });
  return (cluster?.nodes ?? [])
    .flatMap((node) => node.patches.flatMap((patch) => unknownPatchKeys(patch, node)))
    .map(({ message, hint, where }) => `${where?.file}:${where?.line}: ${message}. ${hint}`);
}

test('each unknown key is reported with its position and a suggestion, in inline, text and file patches', async () => {
  expect(await problems('  - machine:\n      kubelet: { extraArg: {} }\n      sysctl: {}\n')).toEqual([
    'cluster.yaml:10: Talos v1.13.9 has no key `machine.kubelet.extraArg`. Did you mean extraArgs?',
    'cluster.yaml:11: Talos v1.13.9 has no key `machine.sysctl`. Did you mean sysctls?',
  ]);
  expect(await problems('  - |\n    machine:\n      sysctl: {}\n')).toEqual([
    'cluster.yaml:11: Talos v1.13.9 has no key `machine.sysctl`. Did you mean sysctls?',
  ]);
  expect(await problems('  - "@p.yaml"\n')).toEqual([
    'p.yaml:2: Talos v1.13.9 has no key `machine.sysctl`. Did you mean sysctls?',
  ]);
});

test('the `$patch` directive is not reported as an unknown key', async () => {
  expect(await problems('  - { apiVersion: v1alpha1, kind: KubeSpanConfig, $patch: delete }\n')).toEqual([]);
});
