import { describe, expect, test } from 'vitest';
import { findExtension } from '../extensions/extensions.ts';
import { probesOfFeature } from '../probes/capability-probes.ts';
import type { FeatureUse } from './feature.ts';
import { FEATURES, findFeature } from './features.ts';
import { checkOptions } from './options.ts';
import { KATA_FIRECRACKER } from './firecracker.ts';
import { TAILSCALE } from './tailscale.ts';

function use(options: FeatureUse['options'], node: Partial<FeatureUse['node']> = {}): FeatureUse {
  return {
    options,
    node: {
      name: 'a',
      kubernetesName: 'a' as FeatureUse['node']['kubernetesName'],
      role: 'worker',
      talos: 'v1.13.9',
      platform: 'metal',
      arch: 'amd64',
      isVirtual: false,
      volumes: [],
      isPatched: () => false,
      ...node,
    },
    cluster: {
      name: 'c',
      pods: ['10.244.0.0/16'],
      services: ['10.96.0.0/12'],
      nodeCount: 3,
      featureNodeCount: 3,
      nodesSharing: () => 3,
    },
  };
}

function imageOf(name: string, options: FeatureUse['options'] = {}, node: Partial<FeatureUse['node']> = {}) {
  const lookup = findFeature(name);
  if (lookup.kind === 'unknown') throw new Error(`no feature ${name}`);
  return lookup.definition.image?.(use(options, node)) ?? {};
}

test('every extension of a feature is in the catalogue, and gets an ExtensionServiceConfig if it needs one', () => {
  for (const definition of FEATURES) {
    for (const name of definition.image?.(use({ driver: 'iTCO_wdt', locks: true, server: true })).extensions ?? []) {
      const lookup = findExtension(name, 'v1.14.0');
      expect(lookup.kind).toBe('exact');
      if (lookup.kind === 'exact' && lookup.extension.config?.isRequired === true)
        expect(definition.serviceConfigs).toEqual([lookup.extension.config.document]);
    }
  }
});

test('every feature has image, config or in-cluster content, plus probes, removal steps and a source link', () => {
  for (const definition of FEATURES) {
    const { image, config, inCluster, removal, source } = definition;
    const parts = [image, config, inCluster].filter((part) => part !== undefined);
    const probes = probesOfFeature(definition, use({}));
    expect([
      parts.length > 0,
      probes.length > 0 || definition.isJudgedByRules === true,
      removal.length > 0,
      source.startsWith('https://'),
    ]).toEqual([true, true, true, true]);
  }
});

test('an unknown feature name gets a suggestion', () => {
  expect(findFeature('tail-scale')).toMatchObject({ kind: 'unknown', nearest: 'tailscale' });
});

describe('images', () => {
  test('the NVIDIA image has a driver and toolkit from the same branch, and four kernel modules', () => {
    expect(imageOf('nvidia')).toEqual({
      extensions: ['nvidia-open-gpu-kernel-modules-production', 'nvidia-container-toolkit-production'],
      modules: [{ name: 'nvidia' }, { name: 'nvidia_uvm' }, { name: 'nvidia_drm' }, { name: 'nvidia_modeset' }],
    });
    expect(imageOf('nvidia', { branch: 'lts', driver: 'proprietary' }, { talos: 'v1.12.11' })).toMatchObject({
      extensions: ['nonfree-kmod-nvidia-lts', 'nvidia-container-toolkit-lts'],
      sysctls: { 'net.core.bpf_jit_harden': '1' },
    });
  });

  test('both kernel arguments for AMD GPU memory describe the same size', () => {
    expect(imageOf('amd-gpu', { gttGiB: 128 })).toEqual({
      extensions: ['amdgpu', 'amd-ucode'],
      kernelArgs: ['amdgpu.gttsize=131072', 'ttm.pages_limit=33554432'],
    });
  });

  test('Longhorn adds its two extensions', () => {
    expect(imageOf('longhorn').extensions).toEqual(['iscsi-tools', 'util-linux-tools']);
  });
});

describe('the Tailscale auth key', () => {
  const check = (value: string, options: FeatureUse['options'] = {}): string | undefined =>
    TAILSCALE.checkSecret?.('authKey', value, options)?.severity;

  test.each<[string, FeatureUse['options'], string | undefined]>([
    ['tskey-auth-abc', {}, undefined],
    ['tskey-api-abc', {}, 'error'],
    ['tskey-client-abc', {}, 'error'],
    ['tskey-client-abc?ephemeral=false', { oauth: true, tags: ['tag:a'] }, undefined],
    ['tskey-client-abc', { oauth: true, tags: ['tag:a'] }, 'warning'],
    ['0123456789abcdef', {}, 'error'],
    ['hskey-auth-abc', {}, 'error'],
    ['hskey-auth-abc', { loginServer: 'https://hs.example' }, undefined],
    ['0123456789abcdef', { loginServer: 'https://hs.example' }, undefined],
    ['tskey-auth-abc', { loginServer: 'https://hs.example' }, 'error'],
    ['hskey-api-abc', { loginServer: 'https://hs.example' }, 'error'],
  ])('%s is validated against the options %j', (value, options, expected) => {
    expect(check(value, options)).toBe(expected);
    expect(JSON.stringify(TAILSCALE.checkSecret?.('authKey', value, options) ?? {})).not.toContain('abc');
  });

  test('gets a reminder two weeks before it expires', () => {
    const on = (day: string): string | undefined =>
      TAILSCALE.remind?.({ expires: '2026-12-31' }, new Date(`${day}T00:00:00Z`))?.message;

    expect(on('2026-12-01')).toBeUndefined();
    expect(on('2026-12-20')).toContain('in 11 days');
    expect(on('2027-01-02')).toContain('expired on 2026-12-31');
  });

  test('gets a notice if it can expire and its expiry date is unknown', () => {
    const about = (options: FeatureUse['options']): string | undefined =>
      TAILSCALE.remind?.(options, new Date('2026-12-01'))?.severity;

    expect(about({ authKey: { env: 'KEY' } })).toBe('notice');
    expect(about({ authKey: { exec: ['mint'] } })).toBeUndefined();
    expect(about({ authKey: { env: 'KEY' }, oauth: true })).toBeUndefined();
  });
});

describe('Kata with Firecracker', () => {
  const lint = (options: FeatureUse['options'], node: Partial<FeatureUse['node']> = {}) =>
    KATA_FIRECRACKER.lint?.(use(options, node)).map(({ rule, message }) => `${rule}: ${message}`) ?? [];
  const patched = (...words: readonly string[]): Partial<FeatureUse['node']> => ({
    isPatched: (word) => words.includes(word),
  });

  test('has no findings without options, and explains that Firecracker needs a custom installer', () => {
    expect(lint({})).toEqual([]);
    expect(KATA_FIRECRACKER.notDone?.join(' ')).toContain('image: {installer: …}');
  });

  test('devmapper is refused on Talos versions that lack it, and without a pool', () => {
    expect(lint({ snapshotter: 'devmapper', pool: 'p' })).toEqual([expect.stringContaining('not in Talos v1.13.9')]);
    expect(lint({ snapshotter: 'devmapper', pool: 'p' }, { talos: 'v1.14.0' })).toEqual([]);
    expect(lint({ snapshotter: 'devmapper' }, { talos: 'v1.14.0' })).toEqual([expect.stringContaining('thin pool')]);
  });

  test('the containerd config is withheld until its prerequisites exist on the node', () => {
    const awaited = (options: FeatureUse['options'], node: Partial<FeatureUse['node']> = {}): readonly string[] =>
      KATA_FIRECRACKER.gate?.(use(options, node))?.until.map(({ path }) => path) ?? [];
    const volumes = [{ name: 'scratch', kind: 'user' }];

    expect(awaited({})).toEqual([]);
    expect(awaited({ after: 'scratch' }, { volumes })).toEqual([
      '/usr/local/bin/firecracker',
      '/usr/local/share/kata-containers/configuration-fc.toml',
      '/var/mnt/scratch/containerd-blockfile/scratch',
      '/etc/cri/containerd.toml',
    ]);
    expect(awaited({ snapshotter: 'blockfile' })).toContain('/var/lib/containerd-blockfile/scratch');
    expect(awaited({ snapshotter: 'devmapper', pool: 'kata' }, { talos: 'v1.14.0' })).toContain('/dev/mapper/kata');
  });

  test('the long-running container does not mount the volume of the scratch file', () => {
    const [made] = KATA_FIRECRACKER.files?.([use({ snapshotter: 'blockfile' })]) ?? [];
    const text = JSON.stringify(made?.document);

    expect(text).toContain('"hostPath":{"path":"/var/lib","type":"Directory"}');
    expect(text).toContain('"containers":[{"name":"hold","image":"registry.k8s.io/pause:3.10"}]');
  });

  test('the notes give the file locations and the known pitfalls', () => {
    const text = [...(KATA_FIRECRACKER.notes ?? []), ...(KATA_FIRECRACKER.notDone ?? [])].join('\n');

    expect(text).toContain('/usr/local/bin/containerd-shim-kata-v2');
    expect(text).toContain('no official extension has it');
    expect(text).toContain('mounts noexec');
    expect(text).toContain('containerd does not wait for user volumes');
  });

  test('a scratch_file, which can keep a node from coming up, is refused', () => {
    expect(lint({ snapshotter: 'blockfile' }, patched('/etc/cri/containerd.toml', 'scratch_file'))).toEqual([
      expect.stringMatching(/^blockfile-scratch: .*scratch_file/),
    ]);
  });
});

describe('local-path-provisioner', () => {
  const lookup = findFeature('local-path');
  const definition = lookup.kind === 'unknown' ? undefined : lookup.definition;
  const volumes = [{ name: 'local-path-provisioner', kind: 'user' }];
  const valuesFor = (cluster: Partial<FeatureUse['cluster']>): unknown => {
    const plain = use({}, { volumes });
    const files = definition?.files?.([{ ...plain, cluster: { ...plain.cluster, ...cluster } }]);
    return files?.find(({ name }) => name === 'values.yaml')?.document['nodePathMap'];
  };

  test("uses the volume's folder as the default path if all nodes have it, and lists the nodes otherwise", () => {
    const paths = ['/var/mnt/local-path-provisioner'];

    expect(valuesFor({ nodeCount: 1, featureNodeCount: 1 })).toEqual([
      { node: 'DEFAULT_PATH_FOR_NON_LISTED_NODES', paths },
    ]);
    expect(valuesFor({ nodeCount: 3, featureNodeCount: 1 })).toEqual([{ node: use({}).node.name, paths }]);
  });

  const name = 'local-path-provisioner';
  const patched = (text: string) => ({ isPatched: (word: string) => text.includes(word) });

  test.each<[string, string, FeatureUse]>([
    ['no volume', 'a directory', use({}, { talos: 'v1.12.0' })],
    ['its default name in `volume`', 'a directory', use({ volume: name })],
    ['a volume for something else', 'a directory', use({}, { volumes: [{ name: 'media', kind: 'user' }] })],
    ['a patch for another volume', 'a directory', use({}, patched('kind: UserVolumeConfig, name: media'))],
    ['its volume', 'nothing', use({}, { volumes })],
    ['its volume from a patch', 'nothing', use({}, { volumes: [{ name, kind: 'user', isFromPatch: true }] })],
    ['an existing volume', 'nothing', use({}, { volumes: [{ name, kind: 'existing' }] })],
    ['a chosen volume', 'nothing', use({ volume: 'data' }, { volumes: [{ name: 'data', kind: 'user' }] })],
    ['Talos 1.11', 'an error', use({}, { talos: 'v1.11.6' })],
    ['a misspelt volume', 'an error', use({ volume: 'data' }, { volumes })],
    ['a raw volume', 'an error', use({}, { volumes: [{ name, kind: 'raw' }] })],
    ['a disk at its path', 'an error', use({}, patched(`mountpoint: /var/mnt/${name}`))],
    ['an external volume', 'an error', use({}, patched(`kind: ExternalVolumeConfig, name: ${name}`))],
  ])('with %s adds %s', (_, result, given) => {
    expect(definition?.config?.(given).documents).toMatchObject(
      result === 'a directory' ? [{ name, volumeType: 'directory' }] : [],
    );
    expect(definition?.lint?.(given)).toMatchObject(
      result === 'an error' ? [{ severity: 'error', rule: 'local-path-volume', option: 'volume' }] : [],
    );
  });
});

test('the watchdog timeout is not probed if a patch may have overridden it', () => {
  const lookup = findFeature('watchdog');
  if (lookup.kind === 'unknown') throw new Error('no watchdog');
  const kindsFor = (isPatched: boolean): readonly string[] =>
    probesOfFeature(lookup.definition, use({}, { isPatched: () => isPatched })).map(({ kind }) => kind);
  expect([kindsFor(false), kindsFor(true)]).toEqual([['resource', 'watchdog'], ['resource']]);
});

test('`install` is an error for a feature that Ichor cannot install', () => {
  const found = (name: string) =>
    FEATURES.filter((known) => known.name === name).flatMap((known) =>
      checkOptions(known, { install: true }, () => false),
    );

  expect(found('gvisor')).toMatchObject([{ rule: 'feature-install', option: 'install' }]);
  expect(found('kata')).toEqual([]);
});
