import { describe, expect, test } from 'vitest';
import { SOUND, load, loadSound, spoiled } from '../../test/support/cluster-file.ts';

describe('short forms', () => {
  test('the `mac` placeholder in a link selector stands for each machine’s own MAC', async () => {
    const text = (mac: string): string =>
      spoiled([
        'w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }',
        `w-1: { role: worker, address: 10.0.4.111, ${mac}links: [{ name: lan, selector: { hardwareAddr: mac } }] }`,
      ]);
    const cluster = await loadSound(text('mac: "00:23:24:00:00:11", '));

    expect(cluster.nodes[3]?.links[0]?.selector).toEqual({ hardwareAddr: '00:23:24:00:00:11' });
    expect((await load(text(''))).findings.map(({ rule }) => rule)).toContain('selector-without-mac');
  });

  test('addresses, disks, taints and sizes are expanded', async () => {
    const cluster = await loadSound(
      spoiled([
        'w-1: { role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }',
        `w-1:
    role: worker
    address: { reserved: 10.0.4.111 }
    mac: ["00:23:24:00:00:11", "00:23:24:00:00:12"]
    install: { disk: /dev/disk/by-id/nvme-1 }
    taints: { a: NoSchedule, b: "x:NoExecute", c: { value: y, effect: PreferNoSchedule } }
    volumes:
      EPHEMERAL: { minSize: 100GiB, maxSize: 1.5TB, grow: true, disk: system }
      scratch: { kind: raw, size: 10GB, disk: /dev/sdb }`,
      ]),
    );
    const node = cluster.nodes[3];

    expect(node).toMatchObject({
      address: { kind: 'reserved', ip: '10.0.4.111' },
      install: { device: '/dev/disk/by-id/nvme-1', wipe: false },
      taints: {
        a: { effect: 'NoSchedule' },
        b: { value: 'x', effect: 'NoExecute' },
        c: { value: 'y', effect: 'PreferNoSchedule' },
      },
    });
    expect(node?.volumes).toEqual([
      {
        name: 'EPHEMERAL',
        kind: 'system',
        grow: true,
        disk: { match: 'system_disk' },
        minSizeBytes: 107_374_182_400n,
        maxSizeBytes: 1_500_000_000_000n,
      },
      {
        name: 'scratch',
        kind: 'raw',
        grow: false,
        disk: { match: 'disk.dev_path == "/dev/sdb"' },
        minSizeBytes: 10_000_000_000n,
        maxSizeBytes: 10_000_000_000n,
      },
    ]);
  });

  test.each([
    ['taints: { a: NoShedule }', 'invalid-value'],
    ['volumes: { a: { size: 1GB, maxSize: 2GB, disk: nvme } }', 'volume-size-twice'],
    ['volumes: { a: { minSize: 2GB, maxSize: 1GB, disk: nvme } }', 'volume-sizes-crossed'],
    ['volumes: { a: { size: 1GB, disk: floppy } }', 'invalid-value'],
  ])('%s is refused', async (line, rule) => {
    const { findings } = await load(SOUND.replace('w-1: { role: worker', `w-1: { ${line}, role: worker`));

    expect(findings).toMatchObject([{ severity: 'error', rule, where: { line: 14 }, node: 'w-1' }]);
  });
});

describe('input written for other tools', () => {
  const hints = async (edit: readonly [string, string]): Promise<readonly (string | undefined)[]> =>
    (await load(spoiled(edit))).findings.map(({ hint }) => hint);

  test('another tool’s key gets a hint with the equivalent cluster file key', async () => {
    expect(await hints(['talos: v1.13.9', 'talosVersion: v1.13.9'])).toContain(
      'The equivalent in a cluster file is `talos`.',
    );
    expect(await hints(['network:\n', 'vip: 10.0.4.100\nnetwork:\n'])).toEqual([
      'The equivalent in a cluster file is `network: {vip: …}`.',
    ]);
    expect(await hints(['w-1: { role', 'w-1: { ipAddress: w-1, schematic: abc, role'])).toEqual([
      'The equivalent in a cluster file is `address`.',
      'The equivalent in a cluster file is `image: {schematic: …}`.',
    ]);
  });

  test.each([
    ['version: v1alpha1\nmachine: { type: controlplane }\n', 'a Talos machine config', 'ichor import talosctl'],
    ['clusterName: a\nnodes: [{ hostname: a }]\n', "talhelper's project file", 'ichor import talhelper'],
  ])('another tool’s file is recognised, and gives a single finding', async (text, what, hint) => {
    const { findings } = await load(text);

    expect(findings).toEqual([expect.objectContaining({ rule: 'other-file', hint: expect.stringContaining(hint) })]);
    expect(findings[0]?.message).toContain(what);
  });
});
