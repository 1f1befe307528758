import { describe, expect, test } from 'vitest';
import { places } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';

test('an unknown platform is an error with a suggestion, but only a warning on a Talos newer than Ichor knows', async () => {
  const typo: Edit = ['w-1: { role: worker', 'w-1: { role: worker, platform: nocluod'];

  expect(await lint(typo)).toMatchObject([{ rule: 'unknown-platform', hint: 'Did you mean `nocloud`?' }]);
  expect(rules(await lint(typo, ['v1.13.9', 'v1.19.0']))).toContain('warning unknown-platform');
});

test('a valid file has no findings', async () => {
  expect(await lint()).toEqual([]);
});

describe('versions', () => {
  test('the Talos version must support the Kubernetes version', async () => {
    const findings = await lint(['v1.36.3', 'v1.29.0']);

    expect(places(findings)).toEqual(['error kubernetes-outside-range 5:13']);
  });

  test('Talos below 1.11 is rejected with a single error', async () => {
    expect(rules(await lint(['v1.13.9', 'v1.9.1'], ['v1.36.3', 'v1.32.1']))).toEqual(['error talos-too-old']);
  });

  test('nodes may have different Talos versions', async () => {
    expect(await lint(['w-1: { role: worker', 'w-1: { talos: v1.13.8, role: worker'])).toEqual([]);
  });

  test('a kubelet ahead of the API servers is an error', async () => {
    expect(
      rules(await lint(['v1.36.3', 'v1.35.1'], ['w-1: { role: worker', 'w-1: { kubernetes: v1.36.0, role: worker'])),
    ).toEqual(['error kubelet-ahead']);
  });

  test('a kubelet more than three minors older than the API server is a warning', async () => {
    const behind = (version: string): Edit => ['w-1: { role: worker', `w-1: { kubernetes: ${version}, role: worker`];

    expect(rules(await lint(behind('v1.32.1')))).toEqual(['warning kubelet-behind']);
    expect(await lint(behind('v1.33.1'))).toEqual([]);
  });

  test('an installer tag that differs from the Talos version is an error, in the spec and in a patch', async () => {
    expect(places(await lintWith('image: { installer: "ghcr.io/siderolabs/installer:v1.13.0" }\n'))).toEqual([
      'error installer-tag-differs 15:21',
    ]);
    expect(
      places(
        await lintWith(
          'patches:\n  - machine:\n      install:\n        image: factory.talos.dev/metal-installer/abc:v1.13.0\n',
        ),
      ),
    ).toEqual(['error installer-tag-differs 18:9']);
    expect(await lintWith('image: { installer: "ghcr.io/siderolabs/installer:v1.13.9" }\n')).toEqual([]);
  });

  test('an installer for another platform is a warning', async () => {
    expect(
      rules(
        await lint([
          'w-1: { role: worker',
          'w-1: { platform: nocloud, image: { installer: "factory.talos.dev/metal-installer/abc:v1.13.9" }, role: worker',
        ]),
      ),
    ).toEqual(['warning platform-mismatch']);
  });
});

describe('image', () => {
  test('an obsolete extension name is mapped to the new name, and an unknown name gets suggestions', async () => {
    const findings = await lint([
      'w-1: { role: worker',
      'w-1: { image: { extensions: [siderolabs/amdgpu-firmware, siderolabs/nvidia] }, role: worker',
    ]);

    expect(rules(findings)).toEqual(expect.arrayContaining(['notice extension-renamed', 'error extension-unknown']));
    expect(findings[0]?.where).toMatchObject({ line: 14 });
  });

  test('all extension problems are reported together, and only once for nodes that share them', async () => {
    const image = 'image: { extensions: [bird2, newt, kata-containers-snp, harbor-credential-provider] }\n';
    const found = (await lintWith(image)).filter(({ severity }) => severity === 'error');

    expect(found.map(({ message }) => message)).toEqual([
      expect.stringContaining('kata-containers-snp is in Talos 1.14 and later'),
      expect.stringContaining('harbor-credential-provider is in Talos 1.14 and later'),
      expect.stringContaining('bird2 has no ExtensionServiceConfig'),
      expect.stringContaining('newt has no ExtensionServiceConfig'),
    ]);
  });

  test('a profile that this Talos does not have yet is an error', async () => {
    const old: readonly Edit[] = [
      ['v1.13.9', 'v1.11.6'],
      ['v1.36.3', 'v1.34.1'],
    ];

    expect(rules(await lint(...old, ['w-1: { role: worker', 'w-1: { hardware: [intel-xe], role: worker']))).toContain(
      'error hardware-needs-newer-talos',
    );
  });

  test('a kernel argument that keeps Talos from booting is an error', async () => {
    expect(places(await lintWith('image: { kernelArgs: [-pti] }\n'))).toEqual(['error kernel-arg-enforced 15:10']);
  });

  test('selecting the install disk by CEL expression needs Talos 1.14', async () => {
    expect(rules(await lint(['disk: { serial: S11 }', 'disk: { match: "disk.size > 1u * TB" }']))).toEqual([
      'error install-disk-expression',
    ]);
  });
});
