import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { SOUND, load, loadPath, places, spoiled } from '../../test/support/cluster-file.ts';
import { hasErrors } from './load.ts';

const DESIGN = fileURLToPath(new URL('../../test/fixtures/spec/design.yaml', import.meta.url));

describe('the example file design.yaml', () => {
  test('loads without errors', async () => {
    const { cluster, findings } = await loadPath(DESIGN);

    expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
    expect(hasErrors(findings)).toBe(false);
    expect(cluster?.nodes.map(({ name }) => name)).toEqual(['cp-1', 'cp-2', 'cp-3', 'ryzen']);
    expect(cluster?.endpoint).toEqual({ url: 'https://10.0.4.100:6443', host: '10.0.4.100', port: 6443 });
  });

  test('has all of its settings loaded into the model', async () => {
    const { cluster } = await loadPath(DESIGN);
    const ryzen = cluster?.nodes.find(({ name }) => name === 'ryzen');
    const second = cluster?.nodes.find(({ name }) => name === 'cp-2');

    expect(ryzen).toMatchObject({
      role: 'worker',
      classes: ['metal'],
      platform: 'metal',
      talos: 'v1.13.9',
      address: { kind: 'static', ip: '10.0.4.120', prefix: 24 },
      identity: { macs: ['10:7c:61:00:00:02'] },
      gateway: '10.0.4.1',
      nameservers: ['1.1.1.1', '1.0.0.1'],
      timeservers: ['time.cloudflare.com'],
      install: { disk: { type: 'nvme', serial: '2TB1' }, wipe: false },
      hardware: ['amd-strix-halo'],
    });
    expect(ryzen?.volumes).toEqual([
      {
        name: 'local-path-provisioner',
        kind: 'user',
        grow: false,
        disk: { type: 'nvme' },
        minSizeBytes: 1_405_000_000_000n,
        maxSizeBytes: 1_405_000_000_000n,
      },
      {
        name: 'blockfile-scratch',
        kind: 'user',
        grow: false,
        disk: { type: 'nvme' },
        minSizeBytes: 500_000_000_000n,
        maxSizeBytes: 500_000_000_000n,
      },
    ]);
    expect(second).toMatchObject({
      platform: 'nocloud',
      install: { disk: { type: 'virtio' } },
      identity: { macs: [], vmid: 301 },
      proxmox: { vmid: 301, host: 'atlas', memoryBytes: 8n * 2n ** 30n },
    });
    expect(cluster?.network).toMatchObject({
      cni: { kind: 'none' },
      pods: ['10.244.0.0/16'],
      services: ['10.96.0.0/12'],
      domain: 'cluster.local',
      kubeProxy: true,
      kubePrism: { enabled: true, port: 7445 },
    });
    expect(cluster?.features.map(({ name, nodes }) => ({ name, nodes }))).toEqual([
      { name: 'tailscale', nodes: ['cp-1', 'cp-2', 'cp-3', 'ryzen'] },
      { name: 'kata-firecracker', nodes: ['ryzen'] },
    ]);
    expect(ryzen?.patches.map(({ text }) => text.trim())).toEqual([
      'machine: { sysctls: { vm.max_map_count: "262144" } }   # cluster, then class, then node; the node wins',
    ]);
  });
});

describe('invalid input', () => {
  test('all mistakes are reported together, each with its line, column and a suggestion', async () => {
    const { cluster, findings } = await load(
      spoiled(
        ['name: homelab', 'nmae: homelab'],
        ['subnet: 10.0.4.0/24', 'subnet: 10.0.4.0'],
        ['role: controlplane, address: 10.0.4.102', 'role: controlplan, address: 10.0.4.102'],
        ['w-1: { role: worker, address', 'w-1: { role: worker, adress'],
      ),
    );

    expect(cluster).toBeUndefined();
    expect(findings.map(({ message, hint, where }) => [where?.line, where?.column, message, hint])).toEqual([
      [2, 1, 'unknown key `nmae`', 'Did you mean `name`?'],
      [7, 11, '`network.subnet`: expected a network with its prefix, such as 10.0.4.0/24, found "10.0.4.0"', undefined],
      [
        12,
        17,
        '`nodes.cp-2.role`: expected controlplane or worker, found "controlplan"',
        'Did you mean `controlplane`?',
      ],
      [14, 24, 'unknown key `adress` in `nodes.w-1`', 'Did you mean `address`?'],
    ]);
  });

  test('a finding does not quote a value that may be a secret', async () => {
    const { findings } = await load(`${SOUND}features:\n  tailscale: tskey-auth-abc\n`);

    expect(findings.map(({ message }) => message)).toContain(
      '`features.tailscale`: expected true, or a map of options',
    );
    expect(JSON.stringify(findings)).not.toContain('tskey-auth-abc');
  });

  test('a finding shows the surrounding lines with a caret', async () => {
    const { findings } = await load(spoiled(['gateway: 10.0.4.1\n', 'gatway: 10.0.4.1\n']));

    expect(findings[0]?.frame).toBe(
      [
        '  6 | network:',
        '  7 |   subnet: 10.0.4.0/24',
        '> 8 |   gatway: (hidden)',
        '    |   ^',
        '  9 |   vip: 10.0.4.100',
      ].join('\n'),
    );
  });

  test('a schema error does not hide lint findings elsewhere', async () => {
    const { findings } = await load(
      spoiled(['gateway: 10.0.4.1\n', 'gatway: 10.0.4.1\n'], ['address: 10.0.4.111', 'address: 10.0.4.101']),
    );

    expect(places(findings)).toEqual(['error unknown-key 8:3', 'error duplicate-address 14:33']);
  });

  test('invalid YAML and duplicate keys are reported with their position', async () => {
    expect(places((await load('ichor: 1\nnodes: [a: b: c\n')).findings)[0]).toMatch(/^error yaml-syntax 2:/);
    expect(places((await load(`${SOUND}name: again\n`)).findings)).toEqual(['error duplicate-key 15:1']);
    expect((await load({ 'cluster.yaml': '- a\n' })).findings[0]?.message).toContain('is not a cluster file');
  });

  test.each([
    ['scheduling: yes\n', 'Write `true`: YAML 1.2 reads `yes` as text.'],
    ['labels: { gpu: true }\n', undefined],
    ['limits: { maxUnavailable: 0 }\n', undefined],
  ])('%s is refused', async (line, hint) => {
    const { findings } = await load(SOUND + line);

    expect(findings).toHaveLength(1);
    expect(findings[0]).toMatchObject({ severity: 'error', rule: 'invalid-value', where: { line: 15 } });
    expect(findings[0]?.hint).toBe(hint);
  });

  test('a missing file is reported at the line that refers to it', async () => {
    const { findings } = await load({ 'a.yaml': 'ichor: 1\nextends: base/b.yaml\n' });

    expect(findings[0]).toMatchObject({
      rule: 'file-not-found',
      message: 'base/b.yaml cannot be read: there is no such file',
      where: { file: 'a.yaml', line: 2, column: 10 },
    });
  });

  test('a patch path without @ is rejected, and the hint shows the correct form', async () => {
    const { findings } = await load(`${SOUND}patches: [patches/all.yaml]\n`);

    expect(new Set(findings.map(({ rule, hint }) => `${rule}: ${hint}`))).toEqual(
      new Set(['patch-without-at: Write "@patches/all.yaml", quotes included.']),
    );
  });

  test('a setting is not reported as missing if an unreadable patch may contain it', async () => {
    const withoutDisk = spoiled([', install: { disk: { serial: S11 } }', '']);

    expect(places((await load(withoutDisk)).findings)).toEqual(['error nowhere-to-install 14:3']);
    expect(places((await load(`${withoutDisk}patches: ["@disk.yaml"]\n`)).findings)).toEqual([
      'error file-not-found 15:11',
    ]);
  });

  test('a misspelt class is read as the closest class, so its values are not reported as missing', async () => {
    const { findings } = await load(
      spoiled(['w-1: { role: worker', 'w-1: { class: wroker']).replace(
        'nodes:',
        'classes: { worker: { role: worker } }\nnodes:',
      ),
    );

    expect(places(findings)).toEqual(['error unknown-class 15:17']);
    expect(findings[0]?.hint).toBe('Did you mean `worker`?');
  });

  test.each<readonly [string, readonly (readonly [string, string])[], string]>([
    [
      'a misspelt role',
      [['role: controlplane, address: 10.0.4.101', 'role: controlplan, address: 10.0.4.101']],
      'error invalid-value 11:17',
    ],
    ['a misspelt key', [['role: worker', 'rol: worker']], 'error unknown-key 14:10'],
    [
      'a misspelt address',
      [['w-1: { role: worker, address', 'w-1: { role: worker, adress']],
      'error unknown-key 14:24',
    ],
    ['an invalid MAC', [['"00:23:24:00:00:11"', '"00:23:24:00:00"']], 'error invalid-value 14:50'],
    ['an invalid disk', [['{ disk: { serial: S11 } }', '{ disk: S11 }']], 'error invalid-value 14:88'],
    ['an invalid disk selector', [['{ serial: S11 }', '{ type: floppy }']], 'error invalid-value 14:96'],
    ['a misspelt network', [['network:', 'netwrk:']], 'error unknown-key 6:1'],
    ['a class that does not exist', [['role: worker', 'class: gpu']], 'error unknown-class 14:17'],
    ['an invalid VIP', [['vip: 10.0.4.100', 'vip: 10.0.4.1oo']], 'error invalid-value 9:8'],
    [
      'a node that is not a map',
      [
        [
          '{ role: worker, address: 10.0.4.111, mac: "00:23:24:00:00:11", install: { disk: { serial: S11 } } }',
          'worker',
        ],
      ],
      'error invalid-value 14:8',
    ],
  ])('one mistake gives one finding: %s', async (_mistake, edits, place) => {
    expect(places((await load(spoiled(...edits))).findings)).toEqual([place]);
  });

  test('a misspelt key does not hide errors in its value or in other nodes', async () => {
    const { findings } = await load(
      spoiled(
        ['w-1: { role: worker, address: 10.0.4.111', 'w-1: { role: worker, adress: 10.0.4.lll'],
        ['cp-2: { role: controlplane, ', 'cp-2: { '],
      ),
    );

    expect(places(findings)).toEqual([
      'error missing-role 12:3',
      'error unknown-key 14:24',
      'error invalid-value 14:32',
    ]);
  });

  test.each([
    ['', 'cluster.yaml is empty'],
    ['# nothing but a remark\n', 'cluster.yaml is empty'],
    ['- a\n', 'cluster.yaml is not a cluster file'],
    ['ichor: 1\n---\nichor: 1\n', 'a cluster file is one YAML document'],
    ['name: [a\n  b: c\n', 'not valid YAML'],
  ])('a file that is not a cluster file gives a single finding: %j', async (text, message) => {
    const { findings } = await load(text);

    expect(findings).toMatchObject([{ rule: 'yaml-syntax', message: expect.stringContaining(message) }]);
  });

  test('an endpoint without a port is an error that shows the port', async () => {
    const { findings } = await load(spoiled(['https://10.0.4.100:6443', 'https://10.0.4.100']));

    expect(findings).toMatchObject([
      {
        severity: 'error',
        rule: 'endpoint-without-port',
        hint: expect.stringContaining('Write https://10.0.4.100:6443'),
        where: { line: 3, column: 11 },
      },
    ]);
  });

  test('an alias without an anchor is an error at its position, and is not silently dropped', async () => {
    const text = spoiled(['w-1: { role: worker', 'w-1: { <<: *worker, role: worker']);
    const patch = `${spoiled()}patches: [{ machine: *common }]\n`;

    expect(places((await load(text)).findings)).toEqual(['error yaml-syntax 14:14']);
    expect(places((await load(patch)).findings)).toEqual(['error yaml-syntax 15:22']);
  });

  test('an endpoint with http:// or a path is rejected', async () => {
    expect(places((await load(spoiled(['https://10.0.4.100:6443', 'http://10.0.4.100:6443']))).findings)[0]).toBe(
      'error endpoint-form 3:11',
    );
    expect(places((await load(spoiled(['https://10.0.4.100:6443', 'https://10.0.4.100:6443/api']))).findings)[0]).toBe(
      'error endpoint-form 3:11',
    );
  });
});

test('a wrong format version and a size without a unit each give one finding', async () => {
  expect((await load(spoiled(['ichor: 1', 'ichor: 2']))).findings).toHaveLength(1);
  expect(
    (await load(spoiled(['w-1: { role', 'w-1: { volumes: { data: { size: 100, disk: nvme } }, role']))).findings,
  ).toEqual([expect.objectContaining({ message: expect.stringContaining('with its unit') })]);
});
