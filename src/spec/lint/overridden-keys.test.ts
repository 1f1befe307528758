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
    ['notice', 'hardware', 'hardware: [mayastor]', '{ machine: { sysctls: { vm.nr_hugepages: "512" } } }'],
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
    ['hostname-in-patch', 'nodes.cp', '{ machine: { network: { hostname: other } } }'],
    ['installer-tag-differs', 'talos', '{ machine: { install: { image: "ghcr.io/siderolabs/installer:v1.13.2" } } }'],
    [
      'kubernetes-image-differs',
      'kubernetes',
      '{ machine: { kubelet: { image: "ghcr.io/siderolabs/kubelet:v1.33.1" } } }',
    ],
    ['endpoint-differs', 'endpoint', '{ cluster: { controlPlane: { endpoint: "https://10.0.4.9:6443" } } }'],
  ])('%s names the place of `%s`, and points at the patch', async (rule, key, patch) => {
    const variations = [`talos: ${talos}`, 'w: null', `patches: [${patch}]`];
    const lines = variedFile(...variations).split('\n');

    const finding = (await checked(...variations)).find((one) => one.rule === rule);

    const [, line] = new RegExp(`\`${key}\` \\(\\S*cluster.yaml:(\\d+)\\)`).exec(finding?.message ?? '') ?? [];
    expect(lines[Number(line) - 1]).toContain(`${key.split('.').at(-1)}:`);
    expect(finding?.where?.line).toBeGreaterThan(lines.indexOf('patches:'));
  });

  test('a patch that replaces a link without one of its routes is a notice', async () => {
    const link = 'name: eth1, addresses: [10.9.0.2/24], routes: [{ network: 10.8.0.0/16, gateway: 10.9.0.1 }]';
    const deletion = document('LinkConfig', 'name: eth1, $patch: delete');
    const anew = (routes: string) =>
      document('LinkConfig', `name: eth1, addresses: [{ address: 10.9.0.2/24 }], routes: [${routes}]`);
    const found = (routes: string) =>
      conflicts(`talos: ${talos}`, `w: { links: [{ ${link} }], patches: [${deletion}, ${anew(routes)}] }`);

    expect(await found('{ destination: 10.8.0.0/16, gateway: 10.9.0.7 }')).toMatchObject([
      { severity: 'notice', message: expect.stringMatching(/overrides the route to 10.8.0.0\/16, which `links` \(/) },
    ]);
    expect(await found('{ destination: 10.8.0.0/16, gateway: 10.9.0.1 }')).toEqual([]);
  });

  test.each([
    ['repeats the disk', 'w: { patches: [{ machine: { install: { diskSelector: { serial: S2 } } } }] }'],
    ['repeats a key', 'scheduling: true, patches: [{ cluster: { allowSchedulingOnControlPlanes: true } }]'],
    ['repeats a size in other words', `${VOLUME}, patches: [${sized('20480MiB')}]`],
    ['spells the endpoint out', 'patches: [{ cluster: { controlPlane: { endpoint: "https://10.0.4.101:6443/" } } }]'],
    ['changes a default', 'patches: [{ cluster: { network: { cni: { name: none } } } }]'],
    [
      'repeats a sysctl of a profile',
      'hardware: [mayastor], patches: [{ machine: { sysctls: { vm.nr_hugepages: "1024" } } }]',
    ],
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

  expect((await conflicts('talos: v1.13.9', patch))[0]?.hint).toMatch(/^The key takes precedence/);
  expect((await conflicts('talos: v1.14.1', patch))[0]?.hint).toMatch(/^The patch takes precedence/);
});

test.each([
  ['v1.13.9', '{ machine: { sysctls: { vm.nr_hugepages: "512" } } }', /^The patch takes precedence/],
  ['v1.14.1', '{ machine: { sysctls: { vm.nr_hugepages: "512" } } }', /^The key takes precedence/],
  ['v1.14.1', document('SysctlConfig', 'params: { vm.nr_hugepages: "512" }'), /^The patch takes precedence/],
])('on Talos %s, the finding on `hardware` and the patch %s names the winner', async (talos, patch, winner) => {
  const [finding] = await conflicts(`talos: ${talos}, hardware: [mayastor], patches: [${patch}]`);

  expect(finding?.hint).toMatch(winner);
});

test('a taint that a patch brings back is reported at that patch', async () => {
  const variation = 'w: null, scheduling: true, patches: [{ cluster: { allowSchedulingOnControlPlanes: false } }]';

  const finding = (await checked(variation)).find(({ rule }) => rule === 'no-node-for-workloads');

  expect(variedFile(variation).split('\n')[(finding?.where?.line ?? 0) - 1]).toContain('allowScheduling');
  expect(finding?.hint).not.toContain('scheduling: true');
});

test('a patch that moves the install of all nodes names each of them', async () => {
  const [finding] = await conflicts('talos: v1.14.1', 'patches: [{ machine: { install: { disk: /dev/vdb } } }]');

  expect(finding?.message).toMatch(/has no effect on `\S+`: .* \(also on \S+\)$/);
});

test("a notice names a patch whose name servers come after the file's", async () => {
  const patch = 'patches: [{ machine: { network: { nameservers: [10.0.4.2] } } }]';

  expect(await conflicts('talos: v1.14.1', 'network: { nameservers: [9.9.9.9] }', patch)).toMatchObject([
    { severity: 'notice', message: expect.stringContaining('so 9.9.9.9 is asked first') },
  ]);
});
