/** Image files by the built program: downloads that are stopped and resumed, two at once, bundles for an air gap, a stick on a loop device. */
import { serve, type ServerType } from '@hono/node-server';
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  statSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { watch } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { createSimFactory, type SimFactory } from '../../src/sim/factory/factory.ts';
import { wallClock } from '../../src/base/system.ts';
import { PROGRAM, Sandbox } from '../support/cli.ts';
import { noteSkip } from '../support/real.ts';

const spec = (factory: string, image = ''): string => `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { factory: "${factory}" }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } }, boot: { primary: usb, media: { talos: v1.13.4 } }${image} }
`;

let factory: SimFactory;
let server: ServerType;
let base = '';
/** The range of the file that each request asked for; `null` for the whole. */
const ranges: (string | null)[] = [];

beforeAll(async () => {
  factory = createSimFactory({ clock: wallClock, versions: ['v1.13.4', 'v1.13.9'] });
  base = await new Promise<string>((resolve) => {
    const fetch = (request: Request): Response | Promise<Response> => {
      ranges.push(request.headers.get('range'));
      return factory.app.fetch(request);
    };
    server = serve({ fetch, hostname: '127.0.0.1', port: 0 }, ({ port }) => resolve(`http://127.0.0.1:${port}`));
  });
});

afterAll(() => {
  server.close();
});

let sandbox: Sandbox;

beforeEach(() => {
  sandbox = new Sandbox();
  writeFileSync(sandbox.path('cluster.yaml'), spec(base));
});

afterEach(() => sandbox.remove());

function sha256(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}

/** Resolves when a file in the folder has so many bytes. */
async function arrivalIn(folder: string, bytes: number): Promise<void> {
  for await (const { filename } of watch(folder)) {
    const path = `${folder}/${filename ?? ''}`;
    if (existsSync(path) && statSync(path).size >= bytes) return;
  }
}

describe('ichor image download', () => {
  it('Ctrl-C in mid-download ends it with 130, and the next run asks for the rest alone', async () => {
    factory.faults.add({ path: '/image/', fault: { kind: 'stall', afterBytes: 1_000_000 } });
    const partial = sandbox.path('home', '.cache', 'ichor', 'images', 'partial');
    mkdirSync(partial, { recursive: true });
    const arrived = arrivalIn(partial, 1_000_000);
    const first = sandbox.start(['image', 'download', 'cp-1']);
    await arrived;
    first.process.kill('SIGINT');
    const stopped = await first.ended;
    const asked = factory.requests.length;

    const second = await sandbox.run(['image', 'download', 'cp-1', '--to', 'talos.iso', '--output', 'json']);

    expect([stopped.code, stopped.stderr]).toEqual([130, expect.stringContaining('Run the command again')]);
    expect(second.code, second.stderr).toBe(0);
    expect(sha256(sandbox.path('talos.iso'))).toBe(JSON.parse(second.stdout).sha256);
    expect(factory.requests.slice(asked).filter((request) => request.endsWith('.iso'))).toHaveLength(1);
    expect(ranges.at(-1)).toMatch(/^bytes=1000000-$/);
  });

  it('two processes that want the same file download it once', async () => {
    const before = factory.requests.length;
    factory.faults.add({ path: '/image/', fault: { kind: 'slow', ms: 1500 } });

    const results = await Promise.all([1, 2].map(() => sandbox.run(['image', 'download', 'cp-1', '--output', 'json'])));

    expect(results.map(({ code }) => code)).toEqual([0, 0]);
    expect(results.map(({ stdout }) => JSON.parse(stdout).wasCached).toSorted()).toEqual([false, true]);
    expect(factory.requests.slice(before).filter((request) => /^GET .*\.iso$/.test(request))).toHaveLength(1);
  });

  it('the stick’s ISO stays at its Talos while the installer moves on', async () => {
    const urls = async (): Promise<{ readonly iso: string; readonly installer: string }> =>
      JSON.parse((await sandbox.run(['image', 'urls', '--output', 'json'])).stdout).nodes[0].urls;
    const before = await urls();
    writeFileSync(sandbox.path('cluster.yaml'), spec(base).replace('talos: v1.13.9', 'talos: v1.13.10'));
    const after = await urls();

    expect(before.iso).toContain('/v1.13.4/metal-amd64.iso');
    expect(after.iso).toBe(before.iso);
    expect([before.installer, after.installer].map((text) => text.split(':').at(-1))).toEqual(['v1.13.9', 'v1.13.10']);

    const { stderr } = await sandbox.run(['image', 'download', 'cp-1']);
    expect(stderr).toContain('/v1.13.4/metal-amd64.iso');
  });

  it('a file that is no image is not kept, and says what it is', async () => {
    factory.faults.add({ path: '/image/', fault: { kind: 'web-page' } });
    const { code, stderr } = await sandbox.run(['image', 'download', 'cp-1']);

    expect(code).toBe(3);
    expect(stderr).toMatch(/metal-amd64\.iso.*bytes, too few for a valid ISO image/s);
  });
});

describe('a factory that publishes checksums', () => {
  it('one byte that changed on the way is found, and nothing of the file is kept', async () => {
    const enterprise = createSimFactory({ clock: wallClock, versions: ['v1.13.4'], isEnterprise: true });
    const own = await new Promise<ServerType>((resolve) => {
      const listening = serve({ fetch: enterprise.app.fetch, hostname: '127.0.0.1', port: 0 }, () =>
        resolve(listening),
      );
    });
    const address = own.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    writeFileSync(sandbox.path('cluster.yaml'), spec(`http://127.0.0.1:${port}`));
    enterprise.faults.add({ path: '.iso', fault: { kind: 'flip', atByte: 700_000 } });

    const flipped = await sandbox.run(['image', 'download', 'cp-1']);
    const sound = await sandbox.run(['image', 'download', 'cp-1']);
    own.close();

    expect([flipped.code, flipped.stderr]).toEqual([3, expect.stringContaining('has the sha256')]);
    expect(sound.code, sound.stderr).toBe(0);
    expect(sound.stderr).not.toContain('publishes no checksums');
  });
});

describe('ichor image bundle', () => {
  it('what was collected is whole, is served without the internet, and a change of it on the way is found', async () => {
    const made = await sandbox.run([
      'image',
      'bundle',
      'create',
      '--to',
      'bundle',
      '--noKubernetes',
      '--output',
      'json',
    ]);
    expect(made.code, made.stderr).toBe(0);

    const { assets } = JSON.parse(made.stdout);
    expect(assets.map(({ file }: { readonly file: string }) => file)).toEqual(['metal-amd64.iso']);
    expect((await sandbox.run(['image', 'bundle', 'verify', 'bundle'])).code).toBe(0);

    const serving = sandbox.start(['image', 'bundle', 'serve', 'bundle', '--listen', '127.0.0.1:0']);
    await serving.waitFor('until stopped');
    const address = /http:\/\/[\d.:]+/.exec(serving.output())?.[0] ?? '';
    const asked = factory.requests.length;
    writeFileSync(sandbox.path('inside.yaml'), spec(address));
    const inside = await sandbox.run(['image', 'download', 'cp-1', '--file', 'inside.yaml', '--output', 'json'], {
      XDG_CACHE_HOME: sandbox.path('other-cache'),
    });
    serving.process.kill('SIGINT');
    await serving.ended;

    expect(inside.code, inside.stderr).toBe(0);
    expect(JSON.parse(inside.stdout).sha256).toBe(assets[0].sha256);
    expect(factory.requests).toHaveLength(asked);

    const [blob = ''] = readdirSync(sandbox.path('bundle', 'blobs'));
    truncateSync(sandbox.path('bundle', 'blobs', blob), 3);
    const damaged = await sandbox.run(['image', 'bundle', 'verify', 'bundle', '--output', 'json']);
    expect([damaged.code, JSON.parse(damaged.stdout)]).toMatchObject([3, { v: 1, ok: false, problems: [{}] }]);
  });

  it.each([
    [['serve', 'bundle'], 'is not a bundle'],
    [['verify', 'bundle'], 'is not a bundle'],
    [['serve', 'bundle', '--listen', '8080'], 'is not an address with a port'],
  ])('%j: %s', async (args, why) => {
    const { code, stderr } = await sandbox.run(['image', 'bundle', ...args]);

    expect([code, stderr]).toEqual([1, expect.stringContaining(why)]);
    expect(stderr).toContain('hint:');
  });
});

/** Undefined when loop devices can be made here. */
function whyNoLoop(): string | undefined {
  if (process.platform !== 'linux') return 'not Linux';
  if (process.getuid?.() !== 0) return 'not root';
  const free = spawnSync('losetup', ['--find'], { encoding: 'utf8' });
  return free.status === 0 ? undefined : `losetup: ${free.error?.message ?? free.stderr.trim()}`;
}

const reason = whyNoLoop();
if (reason !== undefined) noteSkip(`no loop device can be used here (${reason}): run as root on Linux`);

/**
 * A loop device is neither a disk nor removable. An `lsblk` in front of the real one reports this one as both: everything else that the
 * program reads and writes is the kernel's, with a real block device behind it.
 */
describe.skipIf(reason !== undefined)(`ichor image usb${reason === undefined ? '' : ` (skipped: ${reason})`}`, () => {
  const SIZE = 32 * 2 ** 20;
  let device = '';
  let env: Readonly<Record<string, string>>;

  beforeEach(() => {
    writeFileSync(sandbox.path('stick.img'), '');
    truncateSync(sandbox.path('stick.img'), SIZE);
    device = spawnSync('losetup', ['--find', '--show', sandbox.path('stick.img')], { encoding: 'utf8' }).stdout.trim();
    const real = spawnSync('sh', ['-c', 'command -v lsblk'], { encoding: 'utf8' }).stdout.trim();
    mkdirSync(sandbox.path('bin'));
    writeFileSync(
      sandbox.path('bin', 'lsblk'),
      `#!${process.execPath}
const { execFileSync } = require('node:child_process');
const listing = JSON.parse(execFileSync(${JSON.stringify(real)}, process.argv.slice(2), { encoding: 'utf8' }));
for (const found of listing.blockdevices)
  if (found.path === ${JSON.stringify(device)}) Object.assign(found, { type: 'disk', rm: true, model: 'Stand-in for a stick', serial: 'T1' });
process.stdout.write(JSON.stringify(listing));
`,
    );
    chmodSync(sandbox.path('bin', 'lsblk'), 0o755);
    env = { PATH: `${sandbox.path('bin')}:${sandbox.env['PATH']}` };
  });

  afterEach(() => {
    spawnSync('losetup', ['--detach', device]);
  });

  const usb = (...args: readonly string[]) => sandbox.run(['image', 'usb', 'cp-1', ...args], env);
  const nameOf = (path: string): string => path.split('/').at(-1) ?? '';
  const firstByte = (): number => readFileSync(sandbox.path('stick.img'))[32_769] ?? 0;

  it('lists the stick, downloads the node’s ISO, writes it with progress, reads it back and finds it equal', async () => {
    const listed = await usb();
    expect(listed.stdout).toContain(`${device}: Stand-in for a stick, serial T1`);
    expect(listed.stdout).not.toContain('vda');

    const { code, stdout, stderr } = await usb('--device', device, '--confirm', nameOf(device), '--output', 'json');

    expect(code, stderr).toBe(0);
    const written = JSON.parse(stdout);
    expect(written).toMatchObject({ v: 1, node: 'cp-1', device, wasReadFromDevice: true });
    expect(stderr).toMatch(/All data on this device will be lost[^]*written 100 %[^]*read back 100 %/);

    const onStick = readFileSync(device).subarray(0, written.sizeBytes);
    expect(createHash('sha256').update(onStick).digest('hex')).toBe(written.sha256);
  });

  it('needs neither a cluster file nor a node', async () => {
    await sandbox.run(['image', 'download', 'cp-1', '--to', 'talos.iso']);
    rmSync(sandbox.path('cluster.yaml'));

    const words = ['--device', device, '--image', 'talos.iso', '--confirm', nameOf(device), '--output', 'json'];
    const { code, stdout, stderr } = await sandbox.run(['image', 'usb', ...words], env);

    expect(code, stderr).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ node: 'amd64', sha256: sha256(sandbox.path('talos.iso')) });
    expect(stderr).not.toContain('plain Talos');
  });

  it('asks for the name of the device, and writes nothing when it is another', async () => {
    await sandbox.run(['image', 'download', 'cp-1', '--to', 'talos.iso']);
    const typed = (answer: string) =>
      typeAt(['image', 'usb', 'cp-1', '--device', device, '--image', 'talos.iso'], answer, env);

    const wrong = await typed('yes');
    expect(wrong.output).toContain(`Type ${nameOf(device)} to write to it`);
    expect([wrong.code, firstByte()]).toEqual([4, 0]);

    const right = await typed(nameOf(device));
    expect(right.output).toContain('Written and read back');
    expect([right.code, firstByte()]).toEqual([0, 'C'.charCodeAt(0)]);
  });

  /** On a terminal of its own, which `script` makes. */
  function typeAt(
    args: readonly string[],
    answer: string,
    extra: Readonly<Record<string, string>>,
  ): Promise<{ readonly code: number | null; readonly output: string }> {
    const command = [process.execPath, PROGRAM, ...args].map((word) => `'${word}'`).join(' ');
    const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
      cwd: sandbox.folder,
      env: { ...sandbox.env, ...extra },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    let output = '';
    child.stdout.on('data', (piece: Buffer) => {
      const asked = output.includes('to write to it');
      output += piece.toString();
      if (!asked && output.includes('to write to it')) child.stdin.write(`${answer}\n`);
    });

    return new Promise((resolve) => child.once('close', (code) => resolve({ code, output })));
  }

  it('refuses a mounted stick, a disk of this system, a stick that is too small, and one that nobody can be asked about', async () => {
    const image = sandbox.path('talos.iso');
    await sandbox.run(['image', 'download', 'cp-1', '--to', image]);
    const use = (...args: readonly string[]) => usb('--image', image, ...args);

    expect(await use('--device', device)).toMatchObject({
      code: 4,
      stderr: expect.stringContaining(`Add --confirm erase:${nameOf(device)}`),
    });
    expect(await use('--device', '/dev/nowhere')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('there is no disk'),
    });

    truncateSync(image, SIZE + 512);
    expect(await use('--device', device, '--confirm', nameOf(device))).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('the image needs'),
    });

    truncateSync(image, 1_500_000);
    spawnSync('mkfs.ext4', ['-q', device]);
    mkdirSync(sandbox.path('mnt'));
    const mounted = spawnSync('mount', [device, sandbox.path('mnt')]).status === 0;

    try {
      if (mounted)
        expect(await use('--device', device, '--confirm', nameOf(device))).toMatchObject({
          code: 4,
          stderr: expect.stringContaining(`is mounted on ${sandbox.path('mnt')}`),
        });
    } finally {
      spawnSync('umount', [sandbox.path('mnt')]);
      rmSync(sandbox.path('mnt'), { recursive: true, force: true });
    }

    expect(existsSync(sandbox.path('mnt'))).toBe(false);
    expect(mounted).toBe(true);
  });
});
