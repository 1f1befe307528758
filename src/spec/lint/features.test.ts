import { describe, expect, test } from 'vitest';
import { SOUND, load, places } from '../../../test/support/cluster-file.ts';
import type { Finding } from '../finding.ts';

async function lintWith(lines: string): Promise<readonly Finding[]> {
  return (await load(SOUND + lines)).findings.filter(({ rule }) => rule !== 'not-acted-on');
}

function feature(options: string): string {
  return `features: { tailscale: { authKey: { env: TS_AUTHKEY }${options} } }\n`;
}

describe('names and options', () => {
  test('an unknown feature is an error that suggests the closest name', async () => {
    const findings = await lintWith('features: { tailscal: { authKey: { env: TS } } }\n');

    expect(places(findings)).toEqual(['error unknown-feature 15:13']);
    expect(findings[0]?.hint).toBe('Did you mean `tailscale`?');
  });

  test('an unknown option, a wrong type and an unsupported value are each an error at their position', async () => {
    const findings = await lintWith(
      'features:\n  tailscale: { authkey: { env: TS } }\n  nvidia: { branch: beta, default: yes-please }\n',
    );

    expect(places(findings)).toEqual([
      'error feature-option-missing 16:3',
      'error unknown-feature-option 16:16',
      'error feature-option-value 17:21',
      'error feature-option-value 17:36',
    ]);
    expect(findings[1]?.hint).toBe('Did you mean `authKey`?');
  });

  test('a missing required option and a secret in clear text are errors', async () => {
    expect(places(await lintWith('features: { cloudflared: true }\n'))).toEqual(['error feature-option-missing 15:26']);
    const text = await lintWith(
      'features: { newt: { endpoint: "https://p.example", id: a, nodes: [w-1], secret: hunter2 } }\n',
    );
    expect(text.map(({ rule }) => rule)).toContain('secret-as-text');
    expect(JSON.stringify(text)).not.toContain('hunter2');
  });
});

describe('an extension service and its config document need each other', () => {
  test('the extension without a document is an error, and the feature provides both', async () => {
    expect((await lintWith('image: { extensions: [tailscale] }\n')).map(({ rule }) => rule)).toContain(
      'extension-not-configured',
    );
    expect(await lintWith(feature(''))).toEqual([]);
  });

  test('a document without the extension gives one warning, at its position', async () => {
    const document =
      'patches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: lldpd, environment: [A=b] }\n';

    expect(places(await lintWith(document))).toEqual(['warning service-config-without-extension 16:59']);
  });

  test('a cluster-wide document is fine if any node has the extension', async () => {
    const document =
      'patches:\n  - { apiVersion: v1alpha1, kind: ExtensionServiceConfig, name: lldpd, environment: [A=b] }\n';
    const text = SOUND.replace('w-1: { role: worker,', 'w-1: { role: worker, image: { extensions: [lldpd] },');

    expect((await load(text + document)).findings).toEqual([]);
  });
});

describe('order', () => {
  test('`after` must name a feature, or a volume that all of the feature’s nodes have', async () => {
    expect(places(await lintWith('features: { kata: { nodes: [w-1], after: scratch } }\n'))).toEqual([
      'error feature-order 15:42',
    ]);
    expect(await lintWith('features: { kata: { after: gvisor }, gvisor: true }\n')).toEqual([]);

    const volume = SOUND.replace(
      'w-1: { role: worker,',
      'w-1: { role: worker, volumes: { scratch: { size: 10GB, disk: nvme } },',
    );
    const { findings } = await load(`${volume}features: { kata: { nodes: [w-1], after: scratch } }\n`);
    expect(findings.filter(({ rule }) => rule === 'feature-order')).toEqual([]);
  });

  test('a dependency cycle is an error', async () => {
    const findings = await lintWith('features: { kata: { after: gvisor }, gvisor: { after: kata } }\n');

    expect(findings.map(({ rule }) => rule)).toEqual(['feature-order', 'feature-order']);
  });
});

describe('feature-specific checks', () => {
  test('routes that cover only some of the cluster’s ranges are a warning', async () => {
    expect(places(await lintWith(feature(', routes: [10.244.0.0/16]')))).toEqual(['warning ts-routes-part 15:56']);
    expect(await lintWith(feature(', routes: [10.244.0.0/16, 10.96.0.0/12]'))).toEqual([]);
    expect(await lintWith(feature(', routes: cluster'))).toEqual([]);
  });

  test('it is an error for nodes to accept the routes that they advertise', async () => {
    expect((await lintWith(feature(', routes: cluster, acceptRoutes: true'))).map(({ rule }) => rule)).toEqual([
      'ts-accept-own',
    ]);
    expect(await lintWith(feature(', routes: [192.168.7.0/24], acceptRoutes: true'))).toEqual([]);
  });

  test('it is a warning for nodes to accept a route into their own subnet', async () => {
    expect(await lintWith(feature(', routes: [10.0.4.96/27], acceptRoutes: true'))).toMatchObject([
      { rule: 'ts-accept-own', severity: 'warning' },
    ]);
  });

  test('`authOnce: false` is a warning, because the key is then used at every start', async () => {
    expect((await lintWith(feature(', authOnce: false'))).map(({ rule }) => rule)).toEqual(['ts-auth-once']);
  });

  test('it is an error if a feature and a patch write the same containerd file', async () => {
    const patch =
      'patches:\n  - machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, op: create, content: "[metrics]" }] }\n';
    const gpu = 'features: { nvidia: { nodes: [w-1], default: true } }\n';

    expect((await lintWith(gpu + patch)).map(({ rule }) => rule)).toContain('cri-reserved');
    expect((await lintWith(patch)).map(({ rule }) => rule)).not.toContain('cri-reserved');
  });

  test('Longhorn’s v2 engine needs a raw volume', async () => {
    const text = 'features: { longhorn: { nodes: [w-1], engine: v2 } }\n';

    expect((await lintWith(text)).map(({ rule }) => rule)).toEqual(['longhorn-raw-volume']);
  });
});

test('a feature is reported if it needs in-cluster components that are not installed, but a node-only feature is not', async () => {
  const warned = async (text: string): Promise<readonly string[]> =>
    (await load(SOUND + text)).findings.filter(({ rule }) => rule === 'not-acted-on').map(({ message }) => message);

  expect(await warned(feature(''))).toEqual([]);
  expect(await warned('features: { gvisor: true }\n')).toEqual([]);
  expect(await warned('features: { spegel: true }\n')).toEqual([
    expect.stringContaining('spegel needs other components that are not installed'),
  ]);
});

test('containerd 1 tables in a config fragment give one warning', async () => {
  const patch = (plugin: string): string =>
    `patches:\n  - machine: { files: [{ path: /etc/cri/conf.d/20-customization.part, op: create, permissions: 0o644, content: '[plugins."${plugin}"]' }] }\n`;
  const rulesOf = async (plugin: string): Promise<readonly string[]> =>
    (await load(`${SOUND}${patch(plugin)}`)).findings.map(({ rule }) => rule).filter((rule) => rule === 'cri-fragment');

  expect(await rulesOf('io.containerd.grpc.v1.cri')).toEqual(['cri-fragment']);
  expect(await rulesOf('io.containerd.cri.v1.runtime')).toEqual([]);
});

describe('Longhorn on EPHEMERAL', () => {
  const DATA = 'longhorn-data: { disk: { serial: D1 }, minSize: 100GiB }';
  const patch = (text: string): string => `patches: [${text}]`;
  const PATCHED =
    '{ apiVersion: v1alpha1, kind: UserVolumeConfig, name: longhorn, provisioning: { diskSelector: { match: "!system_disk" }, minSize: 1GiB } }';

  test.each([
    ['a volume of another name', `volumes: { ${DATA} }`, '', 'longhorn-data'],
    ['a volume from a patch', patch(PATCHED), '', 'longhorn'],
    ['the option `volume`', `volumes: { ${DATA} }`, 'volume: longhorn-data', undefined],
    ['its own volume', `volumes: { ${DATA}, longhorn: { disk: { serial: D2 }, size: 9GiB } }`, '', undefined],
    ['no data volume', 'volumes: { EPHEMERAL: { maxSize: 60GiB } }', '', undefined],
    [
      'disks that a patch chooses',
      `volumes: { ${DATA} }, ${patch('{ machine: { nodeAnnotations: { node.longhorn.io/default-disks-config: "[]" } } }')}`,
      '',
      undefined,
    ],
    [
      'a disk at its folder',
      `volumes: { ${DATA} }, ${patch('{ machine: { disks: [{ device: /dev/sdc, partitions: [{ mountpoint: /var/lib/longhorn }] }] } }')}`,
      '',
      undefined,
    ],
  ])('with %s', async (_, keys, options, unused) => {
    const text = SOUND.replace('role: worker,', `$& ${keys},`);
    const { cluster, findings } = await load(`${text}features: { longhorn: { nodes: [w-1], ${options} } }\n`);
    const warning = {
      severity: 'warning',
      message: expect.stringMatching(`/var/lib/longhorn, on EPHEMERAL.*\`${unused}\``),
      hint: expect.stringContaining(`features.longhorn.volume: ${unused}`),
    };

    expect(cluster).toBeDefined();
    expect(findings.filter(({ rule }) => rule === 'longhorn-on-ephemeral')).toMatchObject(unused ? [warning] : []);
  });
});
