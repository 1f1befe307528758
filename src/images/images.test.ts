import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { schematicId } from '../talos/schematic/schematic.ts';
import { diffExtensions, imageDrift } from './drift.ts';
import { renderPlatformNetwork } from '../talos/meta/platform-network.ts';
import { staticNetwork } from '../talos/meta/static-network.ts';
import { explainSchematic, wellKnownSchematic } from './explain-schematic.ts';
import { planImage } from './plan-image.ts';
import { imageUrls, installerImage, isPublicFactory, parseInstallerImage } from './urls.ts';

const BASE = { talos: 'v1.13.9', platform: 'metal', arch: 'amd64' } as const;
const QEMU = 'ce4c980550dd2ab1b17bbf2b08801c7eb59418eafe8f279833297925d67c7515';

test("a schematic's URLs are built from the platform and architecture", () => {
  expect(planImage({ ...BASE, platform: 'nocloud', extensions: ['qemu-guest-agent'] }).urls).toEqual({
    installer: `factory.talos.dev/nocloud-installer/${QEMU}:v1.13.9`,
    iso: `https://factory.talos.dev/image/${QEMU}/v1.13.9/nocloud-amd64.iso`,
    pxe: `https://pxe.factory.talos.dev/pxe/${QEMU}/v1.13.9/nocloud-amd64`,
    kernel: `https://factory.talos.dev/image/${QEMU}/v1.13.9/kernel-amd64`,
    initramfs: `https://factory.talos.dev/image/${QEMU}/v1.13.9/initramfs-amd64.xz`,
    cmdline: `https://factory.talos.dev/image/${QEMU}/v1.13.9/cmdline-nocloud-amd64`,
    uki: `https://factory.talos.dev/image/${QEMU}/v1.13.9/nocloud-amd64-uki.efi`,
    diskImage: `https://factory.talos.dev/image/${QEMU}/v1.13.9/nocloud-amd64.raw.xz`,
    qcow2: `https://factory.talos.dev/image/${QEMU}/v1.13.9/nocloud-amd64.qcow2`,
    schematic: `https://factory.talos.dev/schematics/${QEMU}`,
  });
});

test("the installer's name depends on the platform, Secure Boot and the Talos version", () => {
  const target = { ...BASE, schematicId: QEMU, secureboot: false };
  expect(installerImage({ ...target, secureboot: true })).toBe(
    `factory.talos.dev/metal-installer-secureboot/${QEMU}:v1.13.9`,
  );
  expect(installerImage({ ...target, talos: '1.9.6' })).toBe(`factory.talos.dev/installer/${QEMU}:v1.9.6`);
  expect(imageUrls({ ...target, secureboot: true, arch: 'arm64' }).iso).toMatch(/metal-arm64-secureboot\.iso$/);
});

test('a self-hosted factory and a mirror change the hosts', () => {
  const urls = planImage({ ...BASE, factory: 'http://10.0.4.5:8080/', registry: 'nas.example:5000/factory' }).urls;
  expect(urls.pxe).toMatch(/^http:\/\/10\.0\.4\.5:8080\/pxe\//);
  expect(urls.installer).toMatch(/^nas\.example:5000\/factory\/metal-installer\//);
  expect(isPublicFactory('https://factory.talos.dev/')).toBe(true);
  expect(isPublicFactory('http://10.0.4.5:8080')).toBe(false);
  expect(() => planImage({ ...BASE, factory: 'factory' })).toThrow(/is not an http or https URL/);
  expect(() => planImage({ ...BASE, factory: 'https://me:word@factory.lan' })).toThrow(
    /^the address of the Image Factory at factory\.lan contains credentials$/,
  );
});

test('an installer reference parses back into its schematic, platform and version', async () => {
  const target = fc.record({
    talos: fc.constantFrom('v1.10.0', 'v1.13.9'),
    platform: fc.constantFrom('metal', 'nocloud', 'digital-ocean'),
    secureboot: fc.boolean(),
  });
  await fc.assert(
    fc.property(target, (wants) => {
      const parsed = parseInstallerImage(installerImage({ ...wants, arch: 'amd64', schematicId: QEMU }));
      expect(parsed).toEqual({
        kind: 'factory',
        host: 'factory.talos.dev',
        platform: wants.platform,
        secureboot: wants.secureboot,
        schematicId: QEMU,
        talos: wants.talos,
      });
    }),
  );
  expect(parseInstallerImage('ghcr.io/siderolabs/installer:v1.13.9')).toEqual({ kind: 'vanilla', talos: 'v1.13.9' });
  expect(parseInstallerImage(`10.0.4.5:5000/installer/${QEMU}:v1.9.6`)).toMatchObject({
    kind: 'factory',
    host: '10.0.4.5:5000',
    talos: 'v1.9.6',
  });
  expect(parseInstallerImage('10.0.4.5:5000/own@sha256:ab')).toEqual({
    kind: 'custom',
    reference: '10.0.4.5:5000/own@sha256:ab',
    digest: 'sha256:ab',
  });
});

test('hardware and extensions become one schematic whose id is computed', () => {
  const plan = planImage({
    ...BASE,
    hardware: ['intel', 'longhorn'],
    extensions: ['siderolabs/tailscale'],
    kernelArgs: ['net.ifnames=0'],
  });

  expect(plan.schematic).toEqual({
    customization: {
      extraKernelArgs: ['net.ifnames=0'],
      systemExtensions: {
        officialExtensions: [
          'siderolabs/intel-ucode',
          'siderolabs/iscsi-tools',
          'siderolabs/tailscale',
          'siderolabs/util-linux-tools',
        ],
      },
    },
  });
  expect(plan.schematicId).toBe(schematicId(plan.schematic ?? {}).id);
  expect(plan.findings).toEqual([]);
});

test('every extension and kernel argument has an origin and a purpose', () => {
  const plan = planImage({
    ...BASE,
    hardware: ['amd-strix-halo'],
    extensions: ['zfs'],
    kernelArgs: ['-talos.halt_if_installed'],
  });

  expect(plan.explain.map(({ text, because }) => `${text} (${because})`)).toEqual([
    'amdgpu (hardware amd-strix-halo)',
    'amd-ucode (hardware amd-strix-halo)',
    'zfs (image.extensions)',
    'amd_iommu=off (hardware amd-strix-halo)',
    'amdgpu.gttsize=131072 (hardware amd-strix-halo)',
    'ttm.pages_limit=33554432 (hardware amd-strix-halo)',
    '-talos.halt_if_installed (image.kernelArgs)',
  ]);
  for (const part of plan.explain) expect(part.purpose.length).toBeGreaterThan(5);
});

test("a user's kernel arguments replace or remove a profile's arguments on the final command line", () => {
  const plan = planImage({
    ...BASE,
    hardware: ['amd-strix-halo'],
    kernelArgs: ['-amd_iommu', 'amdgpu.gttsize=98304', 'ttm.pages_limit=25165824'],
  });

  expect(plan.kernelArgs).toEqual(['amdgpu.gttsize=98304', 'ttm.pages_limit=25165824']);
  expect(plan.commandLine.slice(-2)).toEqual(plan.kernelArgs);
});

test('different CPU vendors get different schematics', () => {
  const [intel, amd] = ['intel', 'amd'].map((name) => planImage({ ...BASE, hardware: [name] }));
  expect(intel?.extensions).toEqual(['intel-ucode']);
  expect(amd?.extensions).toEqual(['amd-ucode']);
  expect(intel?.schematicId).not.toBe(amd?.schematicId);
});

test('the order in which hardware is named does not change the id', async () => {
  const names = ['intel', 'longhorn', 'zfs', 'realtek-nic'];
  await fc.assert(
    fc.property(
      fc.shuffledSubarray(names, { minLength: names.length }),
      (hardware) =>
        planImage({ ...BASE, hardware }).schematicId === planImage({ ...BASE, hardware: names }).schematicId,
    ),
  );
});

test("a user's extension list keeps its order, so the schematic id matches other tools", () => {
  expect(planImage({ ...BASE, extensions: ['util-linux-tools', 'iscsi-tools'] }).schematicId).toBe(
    'ffdc59f4fd5b62784876a03c3e31a81fbfecc871eaa7f27aca33b9f5ff1ec96e',
  );
});

test('an unknown hardware name is an error with a suggestion, and a profile for a later Talos is a finding', () => {
  expect(() => planImage({ ...BASE, hardware: ['inte'] })).toThrow(/did you mean intel\?/);
  expect(planImage({ ...BASE, talos: 'v1.11.6', hardware: ['intel-xe'] }).findings.map(({ rule }) => rule)).toContain(
    'hardware-needs-newer-talos',
  );
});

test('the extension linter takes the platform into account', () => {
  expect(planImage({ ...BASE, extensions: ['qemu-guest-agent'] }).findings).toMatchObject([
    { rule: 'extension-wrong-platform' },
  ]);
});

test('an explicit schematic id is used unchanged, and an invalid id is refused', () => {
  const plan = planImage({ ...BASE, schematic: QEMU, extensions: ['zfs'] });
  expect([plan.schematicId, plan.schematic]).toEqual([QEMU, undefined]);
  expect(() => planImage({ ...BASE, schematic: 'latest' })).toThrow(/is not a schematic id/);
});

test("a custom installer image replaces the factory's installer", () => {
  expect(planImage({ ...BASE, installer: 'reg.example/own@sha256:ab' }).urls.installer).toBe(
    'reg.example/own@sha256:ab',
  );
});

test('META values sent to a public factory get a finding, and ";" in a value is refused', () => {
  expect(planImage({ ...BASE, meta: [{ key: 10, value: 'a: 1\n' }] }).findings).toMatchObject([
    { rule: 'meta-public' },
  ]);
  expect(() => planImage({ ...BASE, meta: [{ key: 10, value: 'a;b' }] })).toThrow(/holds ";"/);
});

test("the extension diff ignores the node's `schematic` and `modules.dep` rows", () => {
  expect(
    diffExtensions(['schematic', 'modules.dep', 'amdgpu', 'zfs'], ['siderolabs/zfs', 'siderolabs/tailscale']),
  ).toEqual({ added: ['tailscale'], removed: ['amdgpu'], kept: ['zfs'] });
});

const WANTED = {
  talos: 'v1.13.9',
  schematicId: QEMU,
  extensions: ['qemu-guest-agent'],
  installer: `factory.talos.dev/nocloud-installer/${QEMU}:v1.13.9`,
};

test('different extensions on the same Talos version count as drift', () => {
  const drift = imageDrift({ talos: 'v1.13.9', schematic: 'a'.repeat(64), extensions: ['schematic', 'zfs'] }, WANTED);

  expect(drift.reasons.map(({ kind }) => kind)).toEqual(['schematic']);
  expect(drift.text).toEqual(['schematic aaaaaaaaaaaa → ce4c980550dd', 'extensions +qemu-guest-agent −zfs']);
});

test('a configured installer that the node does not run is reported as drift', () => {
  const drift = imageDrift({ talos: 'v1.12.11', extensions: [], configuredInstaller: WANTED.installer }, WANTED);

  expect(drift.reasons.map(({ kind }) => kind)).toEqual(['version', 'schematic', 'config-only']);
});

test('a node with the wanted image has no drift, even if its factory computed the older id', () => {
  const running = {
    talos: 'v1.13.9',
    schematic: QEMU,
    extensions: ['schematic', 'qemu-guest-agent'],
    configuredInstaller: WANTED.installer,
  };
  expect(imageDrift(running, WANTED).reasons).toEqual([]);
  expect(imageDrift({ ...running, schematic: 'b' }, { ...WANTED, schematicIdOlder: 'b' }).reasons).toEqual([]);
});

test('a well-known schematic id is recognised and explained', () => {
  const schematic = wellKnownSchematic(QEMU);

  expect(schematicId(schematic ?? {}).id).toBe(QEMU);
  expect(explainSchematic(schematic ?? {}, 'v1.13.9')).toEqual([
    {
      kind: 'extension',
      text: 'siderolabs/qemu-guest-agent',
      because: 'schematic',
      purpose: 'QEMU guest agent',
      source: 'https://github.com/siderolabs/extensions/tree/main/guest-agents/qemu-guest-agent',
    },
  ]);
  expect(wellKnownSchematic('a'.repeat(64))).toBeUndefined();
});

test('a renamed extension, an argument removal and a META value in a schematic are each explained', () => {
  const parts = explainSchematic(
    {
      customization: {
        extraKernelArgs: ['-pti', 'own=1'],
        meta: [{ key: 10, value: 'x' }],
        systemExtensions: { officialExtensions: ['siderolabs/i915-ucode'] },
      },
    },
    'v1.13.9',
  );
  expect(parts.map(({ purpose }) => purpose)).toEqual([
    expect.stringMatching(/Intel i915 module.*; i915-ucode is now i915/),
    expect.stringMatching(/^removed: on: kernel and user/),
    'unknown to the catalogue',
    'static network of the machine before it has a configuration',
  ]);
});

test('a board adds its overlay and gets the same id as at the factory, and two boards are refused', () => {
  const board = { ...BASE, arch: 'arm64', hardware: ['rpi_generic'] } as const;

  expect(planImage(board).schematicId).toBe('ee21ef4a5ef808a9b7484cc0dda0f25075021691c8c09a276591eedb638ea1f9');
  expect(planImage(board).findings).toEqual([]);
  expect(planImage({ ...board, arch: 'amd64' }).findings).toMatchObject([{ rule: 'hardware-architecture' }]);
  expect(() => planImage({ ...board, hardware: ['rpi_generic', 'rock5b'] })).toThrow(
    /one machine cannot be rpi_generic and rock5b/,
  );
});

function baked(address: string): ReturnType<typeof planImage> {
  const value = renderPlatformNetwork(staticNetwork({ link: 'eth0', addresses: [address], gateways: ['10.0.4.1'] }));
  return planImage({
    ...BASE,
    factory: 'http://10.0.4.5:8080',
    kernelArgs: ['net.ifnames=0'],
    meta: [{ key: 10, value }],
  });
}

test("a static address is baked into the node's image, so each address has its own image", () => {
  const one = baked('10.0.4.101/24');
  const other = baked('10.0.4.102/24');

  expect(one.schematic?.customization?.meta).toEqual([
    { key: 10, value: expect.stringContaining('address: 10.0.4.101/24') },
  ]);
  expect(one.urls.diskImage).toBe(`http://10.0.4.5:8080/image/${one.schematicId}/v1.13.9/metal-amd64.raw.xz`);
  expect(one.schematicId).not.toBe(other.schematicId);
  expect(baked('10.0.4.101/24').schematicId).toBe(one.schematicId);
});
