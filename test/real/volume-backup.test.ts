/**
 * The script of the feature `volume-backup` with real restic, BusyBox and SeaweedFS, in the environment that its CronJob gives it. Each test
 * has a small tmpfs as its volume, in a mount namespace of its own.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createS3Place } from '../../src/backup/places/s3.ts';
import { historiesOf } from '../../src/backup/volumes/histories.ts';
import { WrongPasswordError } from '../../src/backup/volumes/port.ts';
import { ResticReader } from '../../src/backup/volumes/restic-snapshots.ts';
import { volumeBackupsOf } from '../../src/backup/volumes/snapshot-tags.ts';
import { HISTORY_MARK, HISTORY_MARKS, volumeTaskCommand } from '../../src/catalog/features/volume-backup-script.ts';
import { installedFeatures } from '../../src/spec/node-features.ts';
import { describeVolumeTasks, NOTES, restoreInto } from '../contract/backup/volume-tasks.ts';
import { fileWithBackups } from '../support/backed-up-volumes.ts';
import { operatorWorld } from '../support/example-world.ts';
import { hasPrograms, needs } from '../support/needs.ts';
import { poll } from '../support/poll.ts';
import { real } from '../support/real.ts';
import { startSeaweed, type Seaweed } from '../support/seaweed.ts';
import { at, listAt } from '../talos/lab/facts.ts';

const weed = real('weed');
const restic = real('restic');
const canRun =
  weed !== undefined &&
  restic !== undefined &&
  hasPrograms('busybox', 'flock', 'unshare', 'nsenter', 'setpriv') &&
  needs(process.getuid?.() === 0, 'needs root, to mount a volume and to restore owners');
const MIB = 2 ** 20;
const PASSWORD = 'a-password-for-tests';

describe.skipIf(!canRun)('volume-backup with real restic', { timeout: 240_000 }, () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'ichor-volumes-'));
  const bin = join(folder, 'bin');
  let store: Seaweed;

  beforeAll(async () => {
    fs.mkdirSync(bin);
    execFileSync('busybox', ['--install', '-s', bin]);
    // Debian builds BusyBox without `flock`.
    if (!fs.existsSync(join(bin, 'flock'))) fs.symlinkSync('/usr/bin/flock', join(bin, 'flock'));
    fs.symlinkSync(restic ?? '', join(bin, 'restic'));
    store = await startSeaweed(weed ?? '', join(folder, 'store'));
  }, 240_000);

  afterAll(async () => {
    await store.stop();
    fs.rmSync(folder, { recursive: true });
  });

  async function jobVariables(): Promise<Record<string, string>> {
    const { cluster } = await operatorWorld(fileWithBackups('retention: { daily: 1 }, exclude: [cache]'));
    const [cronJob] = installedFeatures(cluster).find(({ name }) => name === 'volume-backup')?.addon.objects ?? [];
    const [container] = listAt(cronJob, 'spec', 'jobTemplate', 'spec', 'template', 'spec', 'containers');

    return Object.fromEntries(listAt(container, 'env').map((one) => [at(one, 'name'), at(one, 'value')]));
  }

  async function openVolume() {
    const own = fs.mkdtempSync(join(folder, 'node-'));
    const volume = join(own, 'volume');
    const prefix = own.slice(-6);
    fs.mkdirSync(volume);
    const holder = spawn('unshare', [
      '--mount',
      'sh',
      '-c',
      'mount -t tmpfs -o size=64m tmpfs "$0" && echo && read _',
      volume,
    ]);
    await once(holder.stdout, 'data');
    onTestFinished(() => void holder.kill());

    const path = (...names: string[]) => join(`/proc/${holder.pid}/root`, volume, ...names);
    const env = {
      ...(await jobVariables()),
      PATH: bin,
      TMPDIR: own,
      VOLUME: volume,
      REPORT: join(own, 'report'),
      RESTIC_CACHE_DIR: join(own, 'cache'),
      RESTIC_PASSWORD: PASSWORD,
      RESTIC_REPOSITORY: `s3:${store.endpoint}/backups/${prefix}`,
      S3_ENDPOINT: store.endpoint,
      S3_PATH: `backups/${prefix}`,
      AWS_ACCESS_KEY_ID: store.keys.accessKeyId,
      AWS_SECRET_ACCESS_KEY: store.keys.secretAccessKey,
      PATIENCE: '3',
      LOCK_WAIT: '1s',
    };
    const start = (command: readonly string[], more = {}): ChildProcess =>
      spawn('/usr/bin/nsenter', [`--target=${holder.pid}`, '--mount', ...command], {
        env: { ...env, ...more },
        stdio: 'ignore',
      });
    const runWith = async (more: object, task: string, ...items: readonly (readonly (string | number)[])[]) => {
      const [code] = await once(start(volumeTaskCommand(Object(task), Object(items)), more), 'close');
      return code === 0 ? undefined : fs.readFileSync(env.REPORT, 'utf8') || `exit code ${code}`;
    };
    const place = async (name: string) => createS3Place({ ...store.access, prefix: `${prefix}/${name}` });
    const reader = new ResticReader();

    return {
      volume,
      path,
      start,
      runWith,
      place,
      run: runWith.bind(undefined, {}),
      backups: async (password = PASSWORD) => volumeBackupsOf(await reader.snapshots(place, async () => password)),
      async write(name: string, files: Readonly<Record<string, string | Buffer>>) {
        fs.mkdirSync(path(name), { recursive: true });
        for (const [file, content] of Object.entries(files)) fs.writeFileSync(path(name, file), content);
      },
      read: async (name: string) =>
        Object.fromEntries(fs.readdirSync(path(name)).map((file) => [file, fs.readFileSync(path(name, file), 'utf8')])),
      remove: async (name: string) => fs.rmSync(path(name), { recursive: true }),
      unmount: async () => void (await once(start(['umount', '-l', volume]), 'close')),
    };
  }

  describeVolumeTasks('with real restic', openVolume);

  test('owners, modes and links come back, and a mark that is a link leads nowhere', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { secret: 'text' });
    await volume.write('other', { victim: 'untouched' });
    fs.chownSync(volume.path(NOTES, 'secret'), 1234, 5678);
    fs.chmodSync(volume.path(NOTES, 'secret'), 0o2640);
    fs.chmodSync(volume.path(NOTES), 0o2770);
    fs.linkSync(volume.path(NOTES, 'secret'), volume.path(NOTES, 'twin'));
    fs.symlinkSync('secret', volume.path(NOTES, 'link'));
    fs.symlinkSync('../other/victim', volume.path(NOTES, HISTORY_MARK));
    const describeAll = () =>
      ['', 'secret', 'twin', 'link'].map((name) => {
        const { uid, gid, mode, nlink } = fs.lstatSync(volume.path(NOTES, name));
        return { name, uid, gid, mode, nlink };
      });
    const before = describeAll();

    expect(await volume.run('prove')).toBeUndefined();
    expect(await volume.run('nightly')).toBeUndefined();
    await volume.remove(NOTES);
    await restoreInto(volume, NOTES, (await volume.backups())[0]);

    expect(describeAll()).toEqual(before);
    expect(await volume.read('other')).toEqual({ victim: 'untouched' });
  });

  test('no room, a wrong password and an unreachable store each give their reason, and change nothing', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept' });
    await volume.run('nightly');
    const backups = await volume.backups();
    const { id = '', history = '' } = backups[0] ?? {};

    expect(await volume.run('fetch', [NOTES, id, NOTES, history, 'restored', 100_000])).toMatch(
      /no room.*needs 98 MiB, and 63 MiB/,
    );
    expect(await volume.runWith({ RESTIC_PASSWORD: 'wrong' }, 'nightly')).toContain('wrong password or no key found');
    expect(await volume.runWith({ S3_ENDPOINT: store.closedEndpoint }, 'nightly')).toMatch(
      /the store fails.*connection refused/,
    );
    expect(await volume.run('swap', [NOTES, 'replace'])).toContain('the restored files are gone');

    await expect(volume.backups('wrong')).rejects.toBeInstanceOf(WrongPasswordError);
    expect(await volume.backups()).toEqual(backups);
    expect(await volume.read(NOTES)).toMatchObject({ note: 'kept' });
  });

  test.each([
    ['between its renames', ['old', 'ready'], undefined, 'old'],
    ['between its renames, after which the kubelet made the folder', ['old', 'ready'], {}, 'old'],
    ['after its renames', ['old'], { note: 'ready' }, 'ready'],
  ])('a swap that was cut off %s leaves one whole set of files', async (_, present, files, expected) => {
    const volume = await openVolume();
    for (const stage of present) await volume.write(`.ichor/${stage}/${NOTES}`, { note: stage });
    if (files !== undefined) await volume.write(NOTES, files);
    await volume.write(HISTORY_MARKS, { [NOTES]: 'old' });
    await volume.write('.ichor/ready/marks', { [NOTES]: 'ready' });

    expect(await volume.run('tidy')).toBeUndefined();

    expect(await volume.read(NOTES)).toEqual({ note: expected });
    expect(await volume.read(HISTORY_MARKS)).toEqual({ [NOTES]: expected });
    expect(fs.readdirSync(volume.path('.ichor')).toSorted()).toEqual(['marks', 'old']);
    expect(await volume.read('.ichor/old')).toEqual({});
  });

  test('the lock of a killed restic does not stop the next night', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept' });
    await volume.run('prove');
    const locks = async () => (await volume.place('locks')).list();
    const killed = volume.start(['restic', 'backup', '--stdin-from-command', '--', 'sleep', '20']);
    await poll('the lock', async () => (await locks())[0], { timeoutMs: 60_000 });
    killed.kill('SIGKILL');
    await once(killed, 'close');

    expect(await volume.run('nightly')).toBeUndefined();

    expect(await locks()).toEqual([]);
    expect(await volume.backups()).toHaveLength(1);
  });

  test('a dead lock of another host fails the night by its name, after the backup', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept' });
    await volume.run('prove');
    const elsewhere = 'hostname dead-pod && exec restic backup --stdin-from-command -- sleep 20';
    const killed = volume.start(['/usr/bin/unshare', '--uts', 'sh', '-c', elsewhere]);
    await poll('the lock', async () => (await (await volume.place('locks')).list())[0], { timeoutMs: 60_000 });
    killed.kill('SIGKILL');
    await once(killed, 'close');

    expect(await volume.runWith({ LOCK_WAIT: '0s' }, 'nightly')).toMatch(/already locked by .* on dead-pod/);

    expect(await volume.backups()).toHaveLength(1);
  });

  test('damage fails every night, and the backups are still taken', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept' });
    await volume.run('save', [NOTES, 'before-wipe']);
    const index = await volume.place('index');
    for (const { name } of await index.list()) await index.remove(name);
    await volume.write(NOTES, { note: 'changed' });

    for (const _ of ['first', 'second']) expect(await volume.run('nightly')).toContain('the repository is damaged');

    expect(await volume.backups()).toHaveLength(3);
  });

  test('the check falls to the first node with a recent backup, so a node that is down hands it on', async () => {
    const volume = await openVolume();
    const night = async (NODE: string) => {
      fs.rmSync(volume.path('.ichor/checked'), { force: true });
      expect(await volume.runWith({ NODE, NODES: 'down a b', MAY_CREATE: '' }, 'nightly')).toBeUndefined();

      return Number(fs.readFileSync(volume.path('.ichor/checked'), 'utf8')) === Math.floor(Date.now() / 86_400_000);
    };
    await volume.write('pvc-1_default_notes', { note: 'first' });
    await volume.runWith({ NODE: 'down' }, 'prove');

    expect([await night('b'), await night('a'), await night('b')]).toEqual([true, true, false]);
  });

  test('holes and hard links need no room, and a fetch leaves the kubelet its share of EPHEMERAL', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { film: randomBytes(4 * MIB), image: '' });
    fs.linkSync(volume.path(NOTES, 'film'), volume.path(NOTES, 'twin'));
    fs.truncateSync(volume.path(NOTES, 'image'), 100 * MIB);
    await volume.run('save', [NOTES, 'before-wipe']);
    const [{ id = '', history = '', usedBytes } = {}] = await volume.backups();
    expect(usedBytes).toBe(4 * MIB);

    // A directory volume is a mount of the file system that its parent is on.
    const VOLUME = join(volume.volume, 'directory');
    await volume.write('directory', {});
    await once(volume.start(['mount', '--bind', VOLUME, VOLUME]), 'close');
    const fetch = (neededKiB: number) =>
      volume.runWith({ VOLUME }, 'fetch', [NOTES, id, NOTES, history, 'restored', neededKiB]);
    expect(await fetch(4_096)).toBeUndefined();

    await volume.write('other', { large: Buffer.alloc(47 * MIB) });
    for (const neededKiB of [4_096, 1]) expect(await fetch(neededKiB)).toContain('has no room');
    expect(fs.readdirSync(volume.path('directory/.ichor'))).toEqual(['marks']);
  });

  test.each([
    ['a file that vanishes', 'echo "error: incomplete metadata for db-journal: no such file or directory" >&2; code=3'],
    ['a slow retry', 'echo "Save(<data/1>) returned error, retrying after 1s: EOF" >&2; sleep 5; code=0'],
  ])('%s fails nothing', async (_, event) => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept' });
    const wrapper = `#!/bin/sh\n${restic} "$@" || exit\ncode=0\ncase "$*" in *' backup '*) ${event} ;; esac\nexit $code\n`;
    await volume.write('bin', { restic: wrapper });
    fs.chmodSync(volume.path('bin/restic'), 0o755);

    expect(
      await volume.runWith({ PATH: `${volume.volume}/bin:${bin}` }, 'save', [NOTES, 'before-wipe']),
    ).toBeUndefined();

    expect(historiesOf(await volume.backups(), 'default/notes')).toHaveLength(1);
  });

  test('a backup that could not read every file fails, and does not displace a whole one', async () => {
    const volume = await openVolume();
    await volume.write(NOTES, { note: 'kept', broken: 'readable' });
    await volume.run('nightly');
    const [whole] = await volume.backups();

    // Root reads any file, unless it lacks these capabilities.
    fs.chmodSync(volume.path(NOTES, 'broken'), 0);
    const limited = [
      '/usr/bin/setpriv',
      '--bounding-set=-dac_override,-dac_read_search',
      ...volumeTaskCommand('nightly'),
    ];
    expect(await once(volume.start(limited), 'close')).toEqual([1, null]);

    const backups = await volume.backups();
    expect(backups).toMatchObject([{ isIncomplete: true }, { id: whole?.id }]);
    expect(historiesOf(backups, 'default/notes')).toMatchObject([{ newest: { id: whole?.id } }]);
  });
});
