/** The image commands before there is a cluster file. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { VANILLA_SCHEMATIC_ID } from '../../../src/talos/schematic/schematic.ts';
import { homeCluster } from '../../support/home-cluster.ts';
import { site } from '../../support/onboarding-site.ts';

test.each([
  ['', 'metal-amd64.iso'],
  [' arm64', 'metal-arm64.iso'],
  [' amd64-secureboot', 'metal-amd64-secureboot.iso'],
  [' arm64-secureboot', 'metal-arm64-secureboot.iso'],
])('`image urls%s` and `image download` take %s, in the version that `init` writes', async (name, iso) => {
  const { ichor, folder } = await site();
  const talos = /^talos: (\S+)/m.exec(await ichor('init --print'))?.[1];
  const url = `https://factory.talos.dev/image/${VANILLA_SCHEMATIC_ID}/${talos}/${iso}`;

  expect(await ichor(`image urls${name}`)).toContain(url);
  expect(await ichor(`image download${name} --to .`)).toContain(`Downloading ${url}`);
  expect(existsSync(join(folder, iso))).toBe(true);
});

test.each(['urls', 'download', 'usb'])(
  '`image %s` gives no plain image to someone who means a cluster',
  async (verb) => {
    const { ichor, folder } = await site();

    expect(await ichor(`image ${verb} cp-1`, 1)).toMatch(/no cluster file cluster.yaml[^]*amd64-secureboot/);
    expect(await ichor(`image ${verb} --file cluster.yaml`, 1)).toContain('no cluster file cluster.yaml');
    writeFileSync(join(folder, 'home.yaml'), homeCluster({ controlPlanes: 3 }));
    expect(await ichor(`image ${verb}`, 1)).toContain('home.yaml is a cluster file');
    expect(await ichor(`image ${verb} arm64 --file home.yaml`, 1)).toContain('has no node arm64');
  },
);

test('with a cluster file, a node must be named only if the images differ', async () => {
  const { ichor, folder } = await site();
  const file = homeCluster({ controlPlanes: 3 });
  writeFileSync(join(folder, 'cluster.yaml'), file);

  await ichor('image download --to talos.iso');
  expect(existsSync(join(folder, 'talos.iso'))).toBe(true);

  writeFileSync(join(folder, 'cluster.yaml'), file.replace('cp-2: {', 'cp-2: { image: { arch: arm64 },'));

  expect(await ichor('image download', 1)).toContain('Add one of cp-1, cp-2, cp-3.');
});
