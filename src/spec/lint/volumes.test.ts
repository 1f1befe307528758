import { describe, expect, test } from 'vitest';
import { load, places, spoiled } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';

describe('volumes', () => {
  const volumes = (disk: string): Edit => [
    'address: 10.0.4.111',
    `address: 10.0.4.111, volumes: { data: { size: 10GB, disk: ${disk} } }`,
  ];

  test.each([
    ['by kernel name', '/dev/nvme1n1', 'notice volume-disk-by-name'],
    ['by an expression over its path', `{ match: "disk.dev_path == '/dev/sdb'" }`, 'notice volume-disk-by-name'],
    ['by a transport that no disk has', `{ match: "disk.transport == 'scsi'" }`, 'warning volume-disk-never'],
  ])('are reported if they select their disk %s', async (_name, disk, rule) => {
    expect(rules(await lint(volumes(disk)))).toEqual([rule]);
  });

  test.each([
    'nvme',
    '{ serial: S6Z9 }',
    '{ match: "!system_disk" }',
    `{ match: "'/dev/disk/by-id/x' in disk.symlinks && !system_disk" }`,
  ])('are valid if they select their disk by %s', async (disk) => {
    expect(await lint(volumes(disk))).toEqual([]);
  });

  test.each([
    ['system', 'disk: { serial: S11 }'],
    ['{ serial: S11 }', 'disk: { serial: S11 }'],
    ['/dev/disk/by-id/x', 'disk: /dev/disk/by-id/x'],
  ])('on the system disk (%s) need a maxSize on EPHEMERAL', async (disk, install) => {
    const on = (more: string): Promise<readonly string[]> =>
      lint(
        ['disk: { serial: S11 }', install],
        ['address: 10.0.4.111', `address: 10.0.4.111, volumes: { data: { size: 10GB, disk: ${disk} }${more} }`],
      ).then(rules);

    expect(await on('')).toEqual(['error ephemeral-takes-all']);
    expect(await on(', EPHEMERAL: { maxSize: 50GB }')).toEqual([]);
    expect(await on(', EPHEMERAL: { disk: { match: "!system_disk" } }')).toEqual([]);
  });

  test('without a disk are each reported at their position', async () => {
    const two = 'address: 10.0.4.111, volumes: { data: { size: 10GB }, more: { size: 5GB } }';

    expect(places(await lint(['address: 10.0.4.111', two]))).toEqual([
      'error volume-without-disk 14:56',
      'error volume-without-disk 14:78',
    ]);
  });

  test('declared in a patch are checked too', async () => {
    const findings = await lintWith(
      [
        'patches:',
        '  - apiVersion: v1alpha1',
        '    kind: UserVolumeConfig',
        '    name: data',
        '    provisioning:',
        `      diskSelector: { match: "disk.dev_path == '/dev/nvme1n1'" }`,
        '      minSize: 10GB',
        '',
      ].join('\n'),
    );

    expect(rules(findings)).toContain('notice volume-disk-by-name');
  });
});

function unattended(match: string): string {
  return `apiVersion: v1alpha1, kind: UnattendedInstallConfig, provisioning: { diskSelector: { match: "${match}" } }`;
}

describe('install', () => {
  test('a bare-metal node without an install disk is an error', async () => {
    expect(places(await lint([', install: { disk: { serial: S11 } }', '']))).toEqual(['error nowhere-to-install 14:3']);
    expect(rules(await lint([', install: { disk: { serial: S11 } }', ', platform: nocloud']))).toEqual([]);
  });

  test('selecting a disk by /dev name or by label is a notice', async () => {
    expect(rules(await lint(['disk: { serial: S11 }', 'disk: /dev/sda']))).toEqual(['notice install-disk-by-name']);
    expect(rules(await lint(['disk: { serial: S11 }', 'disk: /dev/disk/by-label/TALOS_INSTALL']))).toEqual([
      'notice install-disk-by-label',
    ]);
  });

  test.each([
    [
      'machine: { install: { diskSelector: { name: /dev/disk/by-label/T } } }',
      'v1.13.9',
      'notice install-disk-by-label',
    ],
    ['machine: { install: { disk: /dev/disk/by-partlabel/T } }', 'v1.13.9', 'notice install-disk-by-label'],
    [unattended(`'/dev/disk/by-label/T' in disk.symlinks`), 'v1.14.1', 'notice install-disk-by-label'],
    [unattended(`disk.dev_path == '/dev/disk/by-id/T'`), 'v1.14.1', 'error install-disk-never'],
    [unattended(`disk.dev_path == '/dev/sda'`), 'v1.14.1', 'notice install-disk-by-name'],
    [unattended(`'/dev/disk/by-id/T' in disk.symlinks`), 'v1.14.1', undefined],
  ])('the same checks apply to a disk selected by the patch %s', async (patch, talos, rule) => {
    const { findings } = await load(
      `${spoiled(['v1.13.9', talos], [', install: { disk: { serial: S11 } }', `, patches: [{ ${patch} }]`])}`,
    );

    expect(
      rules(
        findings.filter(
          ({ severity, rule: id }) =>
            (severity !== 'notice' || id.startsWith('install-disk')) && id !== 'talos-known-bad',
        ),
      ),
    ).toEqual(rule === undefined ? [] : [rule]);
  });

  test('kernel arguments in machine.install are an error where Talos ignores them', async () => {
    const patch = 'patches:\n  - machine: { install: { extraKernelArgs: [quiet] } }\n';

    expect(places(await lintWith(patch))).toEqual(['error kernel-args-ignored 16:27']);
    // With this setting GRUB uses the arguments. The warning remains for UEFI machines, which do not use GRUB.
    const forGrub = patch.replace('[quiet]', '[quiet], grubUseUKICmdline: false');
    expect(rules(await lintWith(forGrub))).toEqual(['notice kernel-args-ignored']);
    expect((await load(spoiled(['v1.13.9', 'v1.11.6'], ['v1.36.3', 'v1.34.1']) + patch)).findings).toEqual([]);
  });

  test('extensions set in machine.install or through a file are reported as having no effect', async () => {
    const findings = await lintWith(
      'patches:\n  - machine:\n      install: { extensions: [{ image: ghcr.io/siderolabs/tailscale:1.94.1 }] }\n      files: [{ path: /var/lib/extensions/enabled_extensions, op: create, content: x }]\n',
    );

    expect(places(findings)).toEqual(['warning install-extensions-ignored 17:18', 'warning file-without-effect 18:15']);
  });
});
