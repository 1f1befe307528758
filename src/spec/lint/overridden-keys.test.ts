import { describe, expect, test } from 'vitest';
import { checked, document, variedFile } from '../../../test/support/checked.ts';

const conflicts = async (...variations: readonly string[]) =>
  (await checked(...variations)).filter(({ rule }) => rule === 'overridden-by-patch');

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => {
  const VOLUME = 'w: { volumes: { data: { disk: { serial: D }, minSize: 10GiB, maxSize: 20GiB } } }';
  const sized = (size: string) => document('UserVolumeConfig', `name: data, provisioning: { maxSize: ${size} }`);

  test.each([
    ['warning', 'install.disk', '', '{ machine: { install: { disk: /dev/vdb } } }'],
    ['warning', 'install.disk', '', '{ machine: { install: { diskSelector: { serial: OTHER } } } }'],
    ['warning', 'network.cni', 'network: { cni: flannel }', '{ cluster: { network: { cni: { name: none } } } }'],
    ['warning', 'network.cni', 'network: { cni: none }', '{ cluster: { network: { cni: { name: flannel } } } }'],
    ['notice', 'scheduling', 'scheduling: true', '{ cluster: { allowSchedulingOnControlPlanes: false } }'],
    ['notice', 'scheduling', 'scheduling: false', '{ cluster: { allowSchedulingOnControlPlanes: true } }'],
    ['notice', 'network.kubeProxy', 'network: { kubeProxy: true }', '{ cluster: { proxy: { disabled: true } } }'],
    ['notice', 'network.discovery', 'network: { discovery: true }', '{ cluster: { discovery: { enabled: false } } }'],
    ['notice', 'network.domain', 'network: { domain: a.test }', '{ cluster: { network: { dnsDomain: b.test } } }'],
    [
      'notice',
      'network.pods',
      'network: { pods: 10.8.0.0/16 }',
      '{ cluster: { network: { podSubnets: [10.9.0.0/16] } } }',
    ],
    ['notice', 'name', '', '{ cluster: { clusterName: other } }'],
    ['notice', 'install.wipe', 'install: { wipe: false }', '{ machine: { install: { wipe: true } } }'],
    ['notice', 'labels.rack', 'labels: { rack: a }', '{ machine: { nodeLabels: { rack: b } } }'],
    ['notice', 'nameservers', 'network: { nameservers: [9.9.9.9] }', document('ResolverConfig', '$patch: delete')],
    ['notice', 'volumes.data', VOLUME, sized('30GiB')],
  ])('a %s names `%s` and the patch that disagrees: %s %s', async (severity, key, keys, patch) => {
    const variations = [`talos: ${talos}`, keys, `patches: [${patch}]`];
    const lines = variedFile(...variations).split('\n');

    const found = await conflicts(...variations);

    expect(found.map((finding) => finding.severity)).toEqual([severity]);

    const [, line] = new RegExp(`\`${key}\` \\(\\S*cluster.yaml:(\\d+)\\)`).exec(found[0]?.message ?? '') ?? [];
    expect(lines.slice(Number(line) - 2, Number(line)).join()).toContain(`${key.split('.').at(-1)}:`);
    expect(found[0]?.where?.line).toBeGreaterThan(lines.indexOf('patches:'));
  });

  test.each([
    ['repeats the disk', 'w: { patches: [{ machine: { install: { diskSelector: { serial: S2 } } } }] }'],
    ['repeats a key', 'scheduling: true, patches: [{ cluster: { allowSchedulingOnControlPlanes: true } }]'],
    ['repeats a size in other words', `${VOLUME}, patches: [${sized('20480MiB')}]`],
    ['spells the endpoint out', 'patches: [{ cluster: { controlPlane: { endpoint: "https://10.0.4.101:6443/" } } }]'],
    ['changes a default', 'patches: [{ cluster: { network: { cni: { name: none } } } }]'],
    ['adds to a key', 'certSANs: [a.test], patches: [{ machine: { certSANs: [b.test] } }]'],
    [
      'is taken back by a later one',
      'labels: { rack: a }, patches: [{ machine: { nodeLabels: { rack: b } } }, { machine: { nodeLabels: { rack: a } } }]',
    ],
    [
      'turns on the policies of flannel',
      'network: { cni: flannel }, patches: [{ cluster: { network: { cni: { name: flannel, flannel: { kubeNetworkPoliciesEnabled: true } } } } }]',
    ],
  ])('a patch that %s is no finding', async (_, variation) => {
    expect(await conflicts(`talos: ${talos}`, variation)).toEqual([]);
  });
});

test('the finding says which of the two wins', async () => {
  const patch = 'patches: [{ machine: { install: { disk: /dev/vdb } } }]';

  expect((await conflicts('talos: v1.13.9', patch))[0]?.hint).toMatch(/^The key wins/);
  expect((await conflicts('talos: v1.14.1', patch))[0]?.hint).toMatch(/^The patch wins/);
});

test('a taint that a patch brings back is reported at that patch', async () => {
  const variation = 'w: null, scheduling: true, patches: [{ cluster: { allowSchedulingOnControlPlanes: false } }]';

  const finding = (await checked(variation)).find(({ rule }) => rule === 'no-node-for-workloads');

  expect(variedFile(variation).split('\n')[(finding?.where?.line ?? 0) - 1]).toContain('allowScheduling');
  expect(finding?.hint).not.toContain('scheduling: true');
});
