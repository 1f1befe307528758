/**
 * The proxyDHCP configuration in a real dnsmasq, in network namespaces of its own: what iPXE, UEFI and a stranger are answered. Needs root,
 * `ip` and dnsmasq. The messages are written by hand after those of real firmware (netboot.md §B.1); no firmware runs here.
 */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runInProcess } from '../support/cli-in-process.ts';
import { SOUND } from '../support/cluster-file.ts';
import { noteSkip } from '../support/real.ts';

function whyNot(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux';

  for (const program of ['ip', 'dnsmasq'])
    if (spawnSync('sh', ['-c', `command -v ${program}`]).status !== 0)
      return `${program} is missing: npm run test:setup`;

  const made = spawnSync('ip', ['netns', 'add', 'ichor-probe'], { encoding: 'utf8' });
  spawnSync('ip', ['netns', 'delete', 'ichor-probe']);
  return made.status === 0 ? undefined : `no network namespaces: ${made.stderr.trim()}`;
}

const reason = whyNot();
if (reason !== undefined) noteSkip(reason);

const KNOWN = '00:23:24:00:00:01';
const SERVER = `ichor-dhcp-${process.pid}`;
const CLIENT = `ichor-pxe-${process.pid}`;

/** Sends one message, prints the first answer as hex, or nothing when none comes. */
const ASK = `
const [hex, to, port, patienceMs] = process.argv.slice(1);
const socket = require('node:dgram').createSocket({ type: 'udp4', reuseAddr: true });
const end = (text) => { process.stdout.write(text); socket.close(); clearTimeout(timer); };
const timer = setTimeout(() => end(''), Number(patienceMs));
socket.on('message', (message) => end(message.toString('hex')));
socket.bind(68, () => { socket.setBroadcast(true); socket.send(Buffer.from(hex, 'hex'), Number(port), to); });
`;

interface Question {
  readonly mac: string;
  /** Option 93. */
  readonly arch: number;
  readonly type?: 1 | 3;
  readonly isIpxe?: boolean;
  readonly address?: string;
  /** Option 43, as BIOS clients name the item of the menu that they take. */
  readonly vendor?: Buffer;
}

function message({ mac, arch, type = 1, isIpxe = false, address = '0.0.0.0', vendor }: Question): string {
  const head = Buffer.alloc(236);
  head.set([1, 1, 6, 0, 1, 2, 3, 4]);
  head.writeUInt16BE(0x80_00, 10);
  head.set(address.split('.').map(Number), 12);
  head.set(Buffer.from(mac.replaceAll(':', ''), 'hex'), 28);
  const option = (code: number, data: Buffer): Buffer => Buffer.concat([Buffer.from([code, data.length]), data]);
  const text = (code: number, value: string): Buffer => option(code, Buffer.from(value, 'latin1'));

  return Buffer.concat([
    head,
    Buffer.from('63825363', 'hex'),
    option(53, Buffer.from([type])),
    text(60, `PXEClient:Arch:${String(arch).padStart(5, '0')}:UNDI:003000`),
    option(93, Buffer.from([0, arch])),
    option(94, Buffer.from([1, 3, 0])),
    option(97, Buffer.alloc(17)),
    ...(vendor === undefined ? [] : [option(43, vendor)]),
    option(55, Buffer.from([1, 3, 43, 54, 60, 66, 67, 97, 175])),
    ...(isIpxe ? [text(77, 'iPXE'), option(175, Buffer.from('130101', 'hex'))] : []),
    Buffer.from([255]),
  ]).toString('hex');
}

interface Answer {
  readonly yiaddr: string;
  readonly siaddr: string;
  readonly file: string;
  readonly options: ReadonlyMap<number, Buffer>;
}

function parsed(hex: string): Answer | undefined {
  if (hex === '') return undefined;

  const bytes = Buffer.from(hex, 'hex');
  const ip = (at: number): string => [...bytes.subarray(at, at + 4)].join('.');
  const options = new Map<number, Buffer>();

  for (let at = 240; at < bytes.length && bytes[at] !== 255; at += 2 + (bytes[at + 1] ?? 0)) {
    if (bytes[at] === 0) at -= 1;
    else options.set(bytes[at] ?? 0, bytes.subarray(at + 2, at + 2 + (bytes[at + 1] ?? 0)));
  }

  return { yiaddr: ip(16), siaddr: ip(20), file: bytes.toString('latin1', 108, 236).replace(/\0.*$/s, ''), options };
}

/** Does not block: dnsmasq stops when nobody reads its log. */
async function ask(question: Question, to = '255.255.255.255', port = 67): Promise<Answer | undefined> {
  // An answer may take long on a busy machine; where none is to come, all of the time is waited.
  const patienceMs = question.mac === KNOWN ? '30000' : '1500';
  const args = ['netns', 'exec', CLIENT, process.execPath, '-e', ASK, message(question), to, String(port), patienceMs];
  return parsed((await promisify(execFile)('ip', args)).stdout);
}

/** The first item of a PXE boot menu (sub-option 9), as the client asks for it (sub-option 71: type and layer). */
function itemOf(vendor: Buffer = Buffer.alloc(0)): Buffer {
  for (let at = 0; at < vendor.length && vendor[at] !== 255; at += 2 + (vendor[at + 1] ?? 0))
    if (vendor[at] === 9) return Buffer.from([71, 4, vendor[at + 2] ?? 0, vendor[at + 3] ?? 0, 0, 0, 255]);
  return Buffer.from([255]);
}

describe.skipIf(reason !== undefined)(
  `dnsmasq as proxyDHCP${reason === undefined ? '' : ` (skipped: ${reason})`}`,
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'ichor-proxy-'));
    let dnsmasq: ChildProcess | undefined;
    let said = '';

    beforeAll(async () => {
      const run = (...args: readonly string[]): void => {
        const { status, stderr } = spawnSync('ip', [...args], { encoding: 'utf8' });
        if (status !== 0) throw new Error(`ip ${args.join(' ')}: ${stderr}`);
      };
      run('netns', 'add', SERVER);
      run('netns', 'add', CLIENT);
      run('-n', SERVER, 'link', 'add', 'lan0', 'type', 'veth', 'peer', 'name', 'lan1', 'netns', CLIENT);

      for (const [namespace, link, address] of [
        [SERVER, 'lan0', '10.0.4.2/24'],
        [CLIENT, 'lan1', '10.0.4.50/24'],
      ] as const) {
        run('-n', namespace, 'address', 'add', address, 'dev', link);
        run('-n', namespace, 'link', 'set', link, 'up');
        run('-n', namespace, 'route', 'add', 'default', 'dev', link);
      }

      writeFileSync(join(folder, 'cluster.yaml'), SOUND);
      const words = ['export', 'netboot', '--to', 'out', '--server', 'http://10.0.4.2:8080'];
      const { code, stderr } = await runInProcess(words, folder);
      expect(code, stderr).toBe(0);

      const config = join(folder, 'out', 'dhcp', 'dnsmasq-proxy.conf');
      writeFileSync(config, readFileSync(config, 'utf8').replace('/var/lib/tftpboot', folder));
      const child = spawn('ip', [
        'netns',
        'exec',
        SERVER,
        'dnsmasq',
        '--no-daemon',
        '--user=root',
        `--conf-file=${config}`,
      ]);
      dnsmasq = child;
      await new Promise<void>((resolve, reject) => {
        child.stderr.on('data', (piece: Buffer) => {
          said += piece.toString();
          if (said.includes('DHCP, proxy')) resolve();
        });
        child.once('exit', () => reject(new Error(said)));
      });
    });

    afterAll(() => {
      dnsmasq?.kill();
      for (const namespace of [SERVER, CLIENT]) spawnSync('ip', ['netns', 'delete', namespace]);
      rmSync(folder, { recursive: true, force: true });
    });

    it('iPXE of a known machine is led to its script, with the server’s address, and given no address', async () => {
      const answer = await ask({ mac: KNOWN, arch: 0, isIpxe: true });

      expect(answer, said).toMatchObject({ yiaddr: '0.0.0.0', siaddr: '10.0.4.2' });
      expect(answer?.file || answer?.options.get(67)?.toString()).toBe('http://10.0.4.2:8080/ipxe/boot.ipxe');
    });

    it.each([
      ['BIOS', 0, 'undionly.kpxe'],
      ['UEFI', 7, 'snponly.efi'],
      ['UEFI by its other number', 9, 'snponly.efi'],
    ] as const)(
      '%s of a known machine is answered as a PXE client, and on port 4011 given its binary',
      async (_name, arch, file) => {
        const offer = await ask({ mac: KNOWN, arch });
        const vendor = itemOf(offer?.options.get(43));
        const request = await ask({ mac: KNOWN, arch, type: 3, address: '10.0.4.50', vendor }, '10.0.4.2', 4011);

        expect(offer?.options.get(60)?.toString()).toBe('PXEClient');
        expect([offer?.yiaddr, offer?.options.get(54)?.toString('hex')]).toEqual(['0.0.0.0', '0a000402']);
        expect(request?.file, said).toBe(file);
        expect(request?.siaddr).toBe('10.0.4.2');
      },
    );

    it('a machine that the file does not name is not answered', async () => {
      expect(await ask({ mac: '00:00:5e:00:53:99', arch: 7 })).toBeUndefined();
      expect(await ask({ mac: '00:00:5e:00:53:99', arch: 0, isIpxe: true })).toBeUndefined();
    });
  },
);
