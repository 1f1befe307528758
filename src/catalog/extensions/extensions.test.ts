import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NEWEST } from '../versions.ts';
import { extensionSource } from './extension.ts';
import { describeLookup, EXTENSIONS, extensionsOf, findExtension } from './extensions.ts';
import { lintExtensions } from './lint.ts';

test('the catalogue has the same number of extensions as each Talos release', () => {
  expect(
    ['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.0-rc.1', 'v1.14.1', 'v1.14.9', 'v1.15.0'].map(
      (talos) => extensionsOf(talos).length,
    ),
  ).toEqual([67, 78, 83, 86, 90, 92, 102]);
});

test('every extension is found by its exact name, with and without siderolabs/', () => {
  for (const extension of EXTENSIONS) {
    const talos = extension.until === undefined ? NEWEST.patch : extension.since;
    expect(findExtension(extension.name, talos)).toEqual({ kind: 'exact', extension });
    expect(findExtension(`siderolabs/${extension.name}`, talos)).toEqual({ kind: 'exact', extension });
  }
});

test('every extension has a purpose and a source link', () => {
  for (const extension of EXTENSIONS) {
    expect(extension.purpose.length).toBeGreaterThan(5);
    expect(extensionSource(extension)).toMatch(/^https:\/\/github\.com\/siderolabs\/extensions\/tree\/main\/.+\/.+/);
  }
});

test('a partial name never selects an extension', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...EXTENSIONS), fc.nat({ max: 30 }), fc.nat({ max: 30 }), ({ name }, start, length) => {
      const part = name.slice(start, start + length);
      const lookup = findExtension(part, 'v1.13.9');
      return lookup.kind !== 'exact' || lookup.extension.name === part;
    }),
  );
});

test('the old name amdgpu-firmware maps to amdgpu, with a notice', () => {
  const lookup = findExtension('siderolabs/amdgpu-firmware', 'v1.13.9');

  expect(lookup).toMatchObject({ kind: 'renamed', from: 'amdgpu-firmware', extension: { name: 'amdgpu' } });
  expect(describeLookup(lookup, 'v1.13.9')).toMatch(/amdgpu-firmware is now amdgpu; the schematic id depends/);
});

test('nvidia is not an extension, and the real names are suggested', () => {
  const lookup = findExtension('siderolabs/nvidia', 'v1.13.9');

  expect(lookup.kind === 'unknown' && lookup.nearest).toContain('nvidia-open-gpu-kernel-modules-production');
  expect(describeLookup(lookup, 'v1.13.9')).toMatch(/^nvidia is not an official extension; did you mean nvidia-open/);
});

test('an extension from a later Talos is reported as unavailable, with the version that added it', () => {
  expect(findExtension('xe', 'v1.11.6')).toMatchObject({ kind: 'unavailable', extension: { since: '1.12' } });
  expect(findExtension('gpio-pinctrl', 'v1.12.1').kind).toBe('unavailable');
  expect(findExtension('gpio-pinctrl', 'v1.12.2').kind).toBe('exact');
});

const METAL = { platform: 'metal', talos: 'v1.13.9' };

function rules(use: Partial<Parameters<typeof lintExtensions>[0]>): readonly string[] {
  return lintExtensions({ extensions: [], ...METAL, ...use }).map(({ severity, rule }) => `${severity} ${rule}`);
}

test('qemu-guest-agent on bare metal is flagged, on a Proxmox VM it is not', () => {
  expect(rules({ extensions: ['qemu-guest-agent'] })).toEqual(['warning extension-wrong-platform']);
  expect(rules({ extensions: ['qemu-guest-agent'], platform: 'nocloud' })).toEqual([]);
  expect(rules({ extensions: ['qemu-guest-agent'], isVirtual: true })).toEqual([]);
});

test('the NVIDIA modules and toolkit must both be present and come from the same branch', () => {
  const open = 'nvidia-open-gpu-kernel-modules-production';
  const toolkit = 'nvidia-container-toolkit-production';
  expect(rules({ extensions: [open, toolkit] })).toEqual([]);
  expect(rules({ extensions: [open, 'nvidia-container-toolkit-lts'] })).toEqual(['error nvidia-branch']);

  // The modules alone are harmless. Without the modules, the toolkit's service keeps the boot from finishing.
  expect(rules({ extensions: [open] })).toEqual(['warning nvidia-pair']);
  expect(rules({ extensions: [toolkit] })).toEqual(['error nvidia-pair']);
  expect(rules({ extensions: [open, toolkit, 'nonfree-kmod-nvidia-production'] })).toEqual([
    'error nvidia-two-drivers',
  ]);
});

test('Longhorn needs iscsi-tools and util-linux-tools', () => {
  expect(rules({ extensions: ['iscsi-tools'], addons: ['longhorn'] })).toEqual(['error extension-companion']);
  expect(rules({ extensions: ['iscsi-tools', 'util-linux-tools'], addons: ['longhorn'] })).toEqual([]);
});

test('nfs-utils with the NVIDIA toolkit is an error on versions where it breaks the node, and a warning on later versions', () => {
  const extensions = ['nfs-utils', 'nvidia-open-gpu-kernel-modules-lts', 'nvidia-container-toolkit-lts'];
  const conflicts = (use: Parameters<typeof rules>[0]): readonly string[] =>
    rules(use).filter((rule) => rule.endsWith('extension-conflict'));
  expect(conflicts({ extensions, talos: 'v1.12.2' })).toEqual(['error extension-conflict']);
  expect(conflicts({ extensions, talos: 'v1.13.9' })).toEqual(['warning extension-conflict']);
  expect(conflicts({ extensions: ['nfs-utils'], talos: 'v1.12.2' })).toEqual([]);
});

test('tailscale in the image without its ExtensionServiceConfig is an error, and the document without the extension a warning', () => {
  expect(rules({ extensions: ['tailscale'], serviceConfigs: [] })).toEqual(['error extension-not-configured']);
  expect(rules({ extensions: ['tailscale'], serviceConfigs: ['tailscale'] })).toEqual([]);
  expect(rules({ extensions: [], serviceConfigs: ['tailscale'] })).toEqual([
    'warning service-config-without-extension',
  ]);
  expect(rules({ extensions: ['multipath-tools'], serviceConfigs: ['multipathd'] })).toEqual([]);
});

test('modules that do not load automatically must be listed, and - and _ in their names are equivalent', () => {
  expect(rules({ extensions: ['uinput'], modules: [] })).toEqual(['warning module-not-listed']);
  expect(rules({ extensions: ['binfmt-misc'], talos: 'v1.14.1', modules: [{ name: 'binfmt-misc' }] })).toEqual([]);
  expect(rules({ extensions: ['drbd'], modules: [{ name: 'drbd' }, { name: 'drbd_transport_tcp' }] })).toEqual([
    'warning module-parameter',
  ]);
});

test.each([
  ['nfsd', 'v1.13.9', false],
  ['nfsd', 'v1.14.1', true],
  ['btrfs', 'v1.11.6', false],
  ['binfmt-misc', 'v1.12.11', false],
  ['binfmt-misc', 'v1.14.1', true],
  ['usb-audio-drivers', 'v1.14.1', false],
  ['thunderbolt', 'v1.14.1', false],
])('the module of %s on %s must be listed: %s', (extension, talos, isNeeded) => {
  expect(rules({ extensions: [extension], talos, modules: [] }).includes('warning module-not-listed')).toBe(isNeeded);
});

test('an unlisted module is an error if an extension service waits for it, because the boot would never finish', () => {
  const nvidia = ['nvidia-open-gpu-kernel-modules-lts', 'nvidia-container-toolkit-lts'];

  expect(rules({ extensions: nvidia, modules: [] })).toEqual(['error module-not-listed']);
  expect(lintExtensions({ extensions: ['zfs'], ...METAL, modules: [] })).toMatchObject([
    { severity: 'error', message: expect.stringContaining('after 70 minutes') },
  ]);
});

test('an unknown extension is an error, but just a warning with a custom factory or a newer Talos', () => {
  expect(rules({ extensions: ['own-driver'] })).toEqual(['error extension-unknown']);
  expect(rules({ extensions: ['own-driver'], isOwnFactory: true })).toEqual(['warning extension-unknown']);
  expect(rules({ extensions: ['brand-new'], talos: 'v1.42.0' })).toEqual(['warning extension-unknown']);
  // Patch releases can add extensions too.
  expect(rules({ extensions: ['brand-new'], talos: 'v1.13.42' })).toEqual(['warning extension-unknown']);
});

test('a duplicate extension is a warning, and an extension for another architecture is only empty', () => {
  expect(rules({ extensions: ['amdgpu', 'siderolabs/amdgpu'] })).toEqual(['warning extension-twice']);
  expect(rules({ extensions: ['amdgpu'], arch: 'arm64' })).toEqual(['notice extension-architecture']);
});

test.each([
  ['amd-npu', 'v1.14.5', 'amd-npu is in Talos 1.14.6 and later, not in v1.14.5'],
  ['amd-npu', 'v1.14.6', undefined],
  ['nonfree-kmod-nvidia-lts', 'v1.14.9', undefined],
  ['nonfree-kmod-nvidia-lts', 'v1.15.0', 'nonfree-kmod-nvidia-lts is in Talos before 1.15, not in v1.15.0'],
  ['nonfree-kmod-nvidia', 'v1.15.0', 'nonfree-kmod-nvidia-lts is in Talos before 1.15, not in v1.15.0'],
])('%s on %s: %s', (name, talos, text) => {
  expect(describeLookup(findExtension(name, talos), talos)).toBe(text);
});

test('an extension that waits for two files needs both', () => {
  const extensions = ['nfs-server', 'nfsd', 'nfs-utils'];

  const findings = lintExtensions({ extensions, platform: 'metal', talos: 'v1.15.0', etcFiles: ['exports'] });

  expect(findings.filter(({ rule }) => rule === 'extension-not-configured')).toMatchObject([
    { message: expect.stringContaining('named netconfig') },
  ]);
});
