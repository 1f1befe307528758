/** `ichor image usb` on a computer whose one USB drive is a regular file. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { variedFile } from '../../../../test/support/checked.ts';
import { CommandFolder, silentContext } from '../../../../test/support/cli-in-process.ts';
import { ownCommand } from '../../../base/executable.ts';
import type { CachedAsset } from '../../../images/cache/asset-cache.ts';
import { assetContent } from '../../../sim/factory/assets.ts';
import { renderFailure } from '../../failure.ts';
import type { UsbFlags } from './route.ts';
import { writeUsb, type UsbSystem } from './usb.run.ts';

const ISO = assetContent({ file: 'metal-amd64.iso', talos: 'v1.13.9', schematicId: 'a'.repeat(64) });
const DISK = { name: 'sdb', size: 16e9, rm: true, ro: false, type: 'disk', model: 'Stick' };
const CONFIRMED = { confirm: ['erase:sdb'] };
const AS_USER = { needsRoot: async () => true };

const mountedOn = (at: string) => ({
  children: [{ ...DISK, name: 'sdb1', path: 'sdb1', type: 'part', mountpoints: [at] }],
});

function computer(drive: object = {}, env: Readonly<Record<string, string>> = {}) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const device = folder.path('stick');
  const iso = folder.path('the cached.iso');
  writeFileSync(device, '');
  writeFileSync(iso, ISO);
  const blockdevices = [
    { ...DISK, name: 'internal', path: folder.path('internal'), rm: false },
    { ...DISK, path: device, ...drive },
  ];
  let downloads = 0;
  const system: UsbSystem = {
    run: async () => JSON.stringify({ blockdevices }),
    needsRoot: async () => false,
    async fetchImage() {
      downloads += 1;
      return { path: iso } as CachedAsset;
    },
  };

  /** Returns all that the command has printed. */
  const usb = async (flags: Omit<UsbFlags, 'output'>, other: Partial<UsbSystem> = {}, name?: string) => {
    const { context, written } = silentContext(folder.path(), env);
    const ended = writeUsb(context, { output: 'text', ...flags }, name, { ...system, ...other });
    const failure = await ended.then(() => '', renderFailure);
    return written.stderr + written.stdout + failure;
  };

  return { folder, device, iso, usb, effects: () => ({ downloads, bytes: readFileSync(device).length }) };
}

test.each([
  ['is mounted on /media/me/USB', mountedOn('/media/me/USB'), '`sudo umount sdb1`'],
  ['which the running system uses', mountedOn('/'), 'Use another drive'],
  ['is in use as swap', mountedOn('[SWAP]'), 'Use another drive'],
  ['unusually large', { ...mountedOn('/media/me/Backup'), size: 2e12 }, 'Use another drive'],
  ['write-protected', { ro: true }, 'Turn its write protection off'],
  ['no media', { size: 0 }, 'plug it in again'],
])('the obstacle "%s" is listed with its cure, and stops the download', async (obstacle, drive, cure) => {
  const { usb, device, effects } = computer(drive);

  for (const said of [await usb({}), await usb({ device, ...CONFIRMED })]) {
    for (const part of [`${device}: Stick`, obstacle, cure]) expect(said).toContain(part);
    expect(said).not.toContain('internal');
  }

  expect(effects()).toEqual({ downloads: 0, bytes: 0 });
});

test.each([
  ['do not have permission', CONFIRMED, AS_USER],
  ['Add --confirm erase:sdb', {}, {}],
  ['was not confirmed', { confirm: ['erase:sdc'] }, {}],
  ['is not a file', { ...CONFIRMED, image: '' }, {}],
])('"%s" comes before the download', async (why, flags, system) => {
  const { usb, device, effects } = computer();

  expect(await usb({ device, ...flags }, system)).toContain(why);
  expect(effects()).toEqual({ downloads: 0, bytes: 0 });
});

test('a free drive gets the downloaded image', async () => {
  const { usb, device, effects } = computer();

  expect(await usb({ device, ...CONFIRMED })).toContain('Written and read back');
  expect(effects()).toEqual({ downloads: 1, bytes: ISO.length });
});

test("the sudo line downloads the node's image as the user, and root needs neither a PATH nor the cluster file", async () => {
  const { usb, folder, device, iso, effects } = computer();
  writeFileSync(folder.path('cluster.yaml'), variedFile());
  const line = /^ +(sudo .*)/m.exec(await usb({ device }, AS_USER, 'cp'))?.[1] ?? expect.unreachable();
  expect(await usb({}, AS_USER, 'cp')).toContain(line);

  const standIns = `sudo() { printf '%s\\n' "$@"; }; ichor() { [ "$*" = 'image download cp' ] && echo '${iso}'; }`;

  const words = execFileSync('sh', ['-c', `${standIns}; ${line}`], { encoding: 'utf8' });

  expect(words.trimEnd().split('\n')).toEqual([...ownCommand(), 'image', 'usb', '--device', device, '--image', iso]);
  writeFileSync(folder.path('cluster.yaml'), 'cannot: [be loaded');
  expect(await usb({ device, image: iso, ...CONFIRMED })).toContain('Written and read back');
  expect(effects()).toEqual({ downloads: 0, bytes: ISO.length });
});

test('the sudo line fetches no simulated image', async () => {
  const { usb } = computer({}, { ICHOR_WORLD: 'world.json' });

  expect(await usb({}, AS_USER)).toContain('"$(env -u ICHOR_WORLD ichor image download)"');
});

test('a Mac is led to the download of the same image, and to an image writer', async () => {
  const run = () => Promise.reject(new Error('spawn lsblk ENOENT'));

  expect(await computer().usb({}, { run }, 'arm64')).toMatch(/`ichor image download arm64 --to talos\.iso`.*Etcher/);
});
