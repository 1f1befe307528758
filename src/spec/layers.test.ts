import { describe, expect, test } from 'vitest';
import { SOUND, load, loadSound, places } from '../../test/support/cluster-file.ts';

describe('layers', () => {
  const BASE = `talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1] }
labels: { site: home }
image: { kernelArgs: [console=tty0] }
classes:
  metal: { platform: metal, hardware: [intel], labels: { kind: metal }, install: { disk: nvme } }
  gpu: { extends: metal, hardware+: [nvidia-production], labels: { gpu: "true", kind: null } }
patches:
  - machine: { sysctls: { a: "1" } }
`;
  const CLUSTER = `ichor: 1
extends: base/common.yaml
name: homelab
endpoint: https://10.0.4.101:6443
network: { nameservers+: [9.9.9.9] }
classes:
  gpu: { hardware+: [realtek-nic] }
nodes:
  cp-1: { role: controlplane, class: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", labels: { site: null } }
  w-1:
    role: worker
    class: gpu
    talos: v1.13.8
    address: 10.0.4.111
    mac: "00-23-24-00-00-AB"
    image: { kernelArgs: [quiet] }
    patches: ["@patches/w-1.yaml"]
`;
  const FILES = {
    'here/cluster.yaml': CLUSTER,
    'here/base/common.yaml': BASE,
    'here/patches/w-1.yaml': 'machine:\n  sysctls:\n    b: "2"\n',
  };

  test('across base files and classes, maps merge, lists replace, `key+` appends and null removes', async () => {
    const cluster = await loadSound(FILES);
    const [first, second] = cluster.nodes;

    expect(first).toMatchObject({
      hardware: ['intel'],
      labels: { kind: 'metal' },
      nameservers: ['1.1.1.1', '9.9.9.9'],
    });
    expect(first?.labels).toEqual({ kind: 'metal' });
    expect(second).toMatchObject({
      classes: ['metal', 'gpu'],
      talos: 'v1.13.8',
      hardware: ['intel', 'nvidia-production', 'realtek-nic'],
      image: { kernelArgs: ['quiet'] },
    });
    expect(second?.labels).toEqual({ site: 'home', gpu: 'true' });
    expect(second?.identity.macs).toEqual(['00:23:24:00:00:ab']);
    expect(cluster.secrets).toBe('here/secrets.sops.yaml');
  });

  test('patches are ordered by level: cluster, class, node', async () => {
    const cluster = await loadSound(FILES);

    expect(
      cluster.nodes[1]?.patches.map(({ origin, text }) => [origin.layer.kind, origin.where?.file, text.trim()]),
    ).toEqual([
      ['base', 'here/base/common.yaml', 'machine: { sysctls: { a: "1" } }'],
      ['node', 'here/patches/w-1.yaml', 'machine:\n  sysctls:\n    b: "2"'],
    ]);
  });

  test('every value records the layer and line that set it', async () => {
    const cluster = await loadSound(FILES);

    expect(cluster.originOf(['nodes', 'w-1', 'labels', 'site'])).toEqual({
      layer: { kind: 'base', file: 'here/base/common.yaml' },
      where: { file: 'here/base/common.yaml', line: 4, column: 17 },
    });
    expect(cluster.originOf(['nodes', 'w-1', 'platform'])).toMatchObject({
      layer: { kind: 'class', name: 'metal' },
      where: { line: 7, column: 22 },
    });
    expect(cluster.originOf(['nodes', 'w-1', 'hardware', 2])).toMatchObject({
      layer: { kind: 'class', name: 'gpu' },
      where: { file: 'here/cluster.yaml', line: 7, column: 22 },
    });
    expect(cluster.originOf(['nodes', 'w-1', 'talos'])).toMatchObject({
      layer: { kind: 'node', name: 'w-1' },
      where: { line: 13, column: 12 },
    });
    expect(cluster.originOf(['name'])).toMatchObject({ layer: { kind: 'cluster' }, where: { line: 3, column: 7 } });
    expect(cluster.originOf(['network', 'vip'])).toBeUndefined();
  });

  test('an empty key that removes nothing is a warning, so no node or feature is dropped silently', async () => {
    const { cluster, findings } = await load(
      `${SOUND.replace('w-1: {', 'w-2:\n  w-1: { labels: null, taints:,')}features:\n  tailscale:\n`,
    );

    expect(places(findings)).toEqual([
      'warning null-removes-nothing 14:3',
      'warning null-removes-nothing 15:10',
      'warning null-removes-nothing 15:24',
      'warning null-removes-nothing 17:3',
    ]);
    expect(cluster?.nodes).toHaveLength(4);
    expect(places((await load(FILES)).findings)).toEqual(['warning list-replaced 16:14']);
  });

  test('`extends` cycles are errors, and so is `key` together with `key+`', async () => {
    const circle = await load({ 'a.yaml': 'extends: b.yaml\n', 'b.yaml': 'extends: a.yaml\n' });
    expect(circle.findings.map(({ rule }) => rule)).toContain('extends-circle');

    const classes = await load(`${SOUND}classes:\n  a: { extends: b }\n  b: { extends: a }\n`);
    expect(places(classes.findings)).toEqual(['error class-circle 16:17', 'error class-circle 17:17']);

    const both = await load(`${SOUND}classes:\n  a: { hardware: [intel], hardware+: [amd] }\n`);
    expect(places(both.findings)).toEqual(['error set-and-appended 16:27']);
  });

  test('YAML anchors and merge keys work', async () => {
    const cluster = await loadSound(
      SOUND.replace(
        'nodes:',
        'classes:\n  a: &a { labels: { x: "1" } }\n  b: { <<: *a, platform: metal }\nnodes:',
      ).replace('w-1: { role: worker', 'w-1: { role: worker, class: b'),
    );

    expect(cluster.nodes[3]?.labels).toEqual({ x: '1' });
  });
});

describe('patches', () => {
  test('are kept as they were written, octal numbers and comments included', async () => {
    const cluster = await loadSound(`${SOUND}patches:
  - machine:
      files: # one
        - path: /etc/a
          permissions: 0644
          content: |
            a
              b
  - - op: add
      path: /machine/sysctls
      value: { a: "1" }
  - |
    apiVersion: v1alpha1
    kind: WatchdogTimerConfig
    device: /dev/watchdog0
`);

    expect(cluster.nodes[0]?.patches.map(({ text }) => text)).toEqual([
      'machine:\n  files: # one\n    - path: /etc/a\n      permissions: 0644\n      content: |\n        a\n          b\n',
      '- op: add\n  path: /machine/sysctls\n  value: { a: "1" }\n',
      'apiVersion: v1alpha1\nkind: WatchdogTimerConfig\ndevice: /dev/watchdog0\n',
    ]);
    expect(cluster.nodes[0]?.patches.map(({ origin }) => [origin.where?.line, origin.where?.column])).toEqual([
      [16, 5],
      [23, 5],
      [27, 5],
    ]);
  });

  test.each([
    ['a block mapping', '&p\n    machine:\n      nodeLabels: { a: b }'],
    ['a flow mapping', '&p { machine: { nodeLabels: { a: b } } }'],
    ['a block of text', '&p |\n    machine: { nodeLabels: { a: b } }'],
  ])('can be an alias of %s', async (_, patch) => {
    const cluster = await loadSound(`${SOUND}patches:\n  - ${patch}\n  - *p\n`);
    const texts = cluster.nodes[0]?.patches.map(({ text }) => text);

    expect(texts).toEqual([expect.stringContaining('nodeLabels'), texts?.[0]]);
  });

  test('are re-serialised if they refer to an anchor outside the patch', async () => {
    const cluster = await loadSound(
      `${SOUND}labels: &l { a: "yes" }\npatches:\n  - machine: { nodeLabels: *l, files: [{ permissions: 0600 }] }\n`,
    );

    expect(cluster.nodes[0]?.patches[0]?.text).toBe(
      'machine:\n  nodeLabels:\n    a: "yes"\n  files:\n    - permissions: 384\n',
    );
  });
});

test.each([
  ['charts/longhorn', 'lab/charts/longhorn'],
  ['./longhorn', 'lab/longhorn'],
  ['longhorn', 'longhorn'],
  ['oci://registry.lan/charts/longhorn', 'oci://registry.lan/charts/longhorn'],
])('the feature chart %s is resolved against the cluster file’s folder only if it is a path', async (chart, place) => {
  const cluster = await loadSound({
    'lab/cluster.yaml': `${SOUND}features: { longhorn: { install: { chart: ${chart} } } }\n`,
  });

  expect(cluster.features[0]?.options).toEqual({ install: { chart: place } });
});
