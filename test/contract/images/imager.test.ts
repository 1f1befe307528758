/** `ichor image explain --imager`, against the simulated Image Factory. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { variedFile } from '../../support/checked.ts';
import { site } from '../../support/onboarding-site.ts';

const DIGEST = String.raw`@sha256:[\da-f]{64}$`;

async function project(...variations: readonly string[]) {
  const { ichor, folder } = await site();
  writeFileSync(join(folder, 'cluster.yaml'), variedFile(...variations));

  /** The arguments that docker gets when a shell runs the printed command. */
  async function dockerArguments(): Promise<readonly string[]> {
    const [{ imager }] = JSON.parse(await ichor('image explain w --imager -o json')).nodes;
    const script = `docker() { printf '%s\\n' "$@"; }; PWD=/here\n${imager}`;
    return execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trim().split('\n');
  }

  return { ichor, dockerArguments };
}

test('the hint for an unknown extension leads to a command with all that the node needs', async () => {
  const image = `image: { extensions: [iscsi-tools, my-driver], kernelArgs: [-console, 'dyndbg="file a.c +p"'] }`;
  const { ichor, dockerArguments } = await project(`w: { hardware: [amd-strix-halo], ${image} }`);

  const [, hinted = ''] = /`ichor (image explain[^`]*)`/.exec(await ichor('check', 1)) ?? [];
  expect(await ichor(hinted)).toMatch(/Replace IMAGE_OF_MY_DRIVER[^]*have not run this command/);

  const official = (name: string) =>
    expect.stringMatching(`^--system-extension-image=ghcr.io/siderolabs/${name}:\\S+${DIGEST}`);
  expect(await dockerArguments()).toEqual([
    ...'run --rm -t -v /here/_out:/out ghcr.io/siderolabs/imager:v1.13.9 installer --arch=amd64 --platform=metal'.split(
      ' ',
    ),
    ...['amd-ucode', 'amdgpu', 'iscsi-tools'].map(official),
    '--system-extension-image=IMAGE_OF_MY_DRIVER',
    ...['amd_iommu=off', 'amdgpu.gttsize=131072', 'ttm.pages_limit=33554432', '-console', 'dyndbg="file a.c +p"'].map(
      (argument) => `--extra-kernel-arg=${argument}`,
    ),
  ]);
});

test.each<[string, string, readonly unknown[]]>([
  ['no extension of its own', '', ['--system-extension-image=IMAGE_OF_YOUR_EXTENSION']],
  ['the reference of an image', 'extensions: [r.test/me/own:v1]', ['--system-extension-image=r.test/me/own:v1']],
  ['a pin', `extensions: ["zfs@sha256:${'a'.repeat(64)}"]`, [expect.stringMatching(/zfs:\S+@sha256:a{64}$/)]],
  ['its own installer', 'installer: r.test/i:v1.13.9, extensions: [zfs]', [expect.stringMatching(`zfs:\\S+${DIGEST}`)]],
  ['Secure Boot', 'secureboot: true', ['secureboot-installer', '/here/secureboot:/secureboot:ro']],
  [
    'an overlay',
    'arch: arm64, overlay: { name: rpi_generic, image: siderolabs/sbc-raspberrypi, options: { configTxtAppend: a=b } }',
    [
      '--arch=arm64',
      '--overlay-name=rpi_generic',
      expect.stringMatching(`^--overlay-image=\\S+${DIGEST}`),
      '--overlay-option=configTxtAppend=a=b',
    ],
  ],
])('the command for a node with %s', async (_, image, expected) => {
  const { dockerArguments } = await project(`w: { image: { ${image} } }`);

  expect(await dockerArguments()).toEqual(expect.arrayContaining([...expected]));
});

test('a node that has only the id of a schematic gets no command that would lose its content', async () => {
  const { ichor } = await project(`w: { image: { schematic: ${'ab'.repeat(32)} } }`);

  expect(await ichor('image explain w --imager', 1)).toContain('its content is unknown');
});
