/** What `ichor export netboot` writes for existing DHCP servers, read by those servers themselves: dnsmasq, ISC dhcpd and Kea. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { runInProcess } from '../support/cli-in-process.ts';
import { noteSkip } from '../support/real.ts';

const folder = mkdtempSync(join(tmpdir(), 'ichor-dhcp-'));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface DhcpServer {
  readonly program: string;
  readonly file: string;
  /** A whole configuration around what is written. */
  readonly around: (content: string) => string;
  readonly test: (path: string) => readonly string[];
}

const SUBNET = 'subnet 10.0.0.0 netmask 255.255.0.0 { range 10.0.9.1 10.0.9.99; }\n';

const SERVERS: readonly DhcpServer[] = [
  {
    program: 'dnsmasq',
    file: 'dnsmasq-proxy.conf',
    around: (text) => text,
    test: (path) => ['--test', `--conf-file=${path}`],
  },
  {
    program: 'dnsmasq',
    file: 'dnsmasq-dhcp.conf',
    around: (text) => `dhcp-range=10.0.9.1,10.0.9.99\n${text}`,
    test: (path) => ['--test', `--conf-file=${path}`],
  },
  {
    program: 'dhcpd',
    file: 'isc-dhcpd.conf',
    around: (text) => `${text}${SUBNET}`,
    test: (path) => ['-t', '-cf', path],
  },
  { program: 'kea-dhcp4', file: 'kea-dhcp4.conf', around: (text) => text, test: (path) => ['-t', path] },
];

const EXAMPLE = fileURLToPath(new URL('../../examples/0-bare-metal-and-vms/cluster.yaml', import.meta.url));

async function contentOf(file: string): Promise<string> {
  const words = ['export', 'netboot', '--file', EXAMPLE, '--to', 'out', '--server', 'http://10.0.0.5:8080'];
  const { code, stderr } = await runInProcess(words, folder);
  expect(code, stderr).toBe(0);
  return readFileSync(join(folder, 'out', 'dhcp', file), 'utf8');
}

function isThere(program: string): boolean {
  return spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
}

describe.each(SERVERS)('$program reads $file', ({ program, file, around, test }) => {
  const isHere = isThere(program);
  if (!isHere) {
    const cure = `${program} is not installed: run \`npm run test:setup\` as root on Debian`;
    if (process.env['CI'] === 'true') throw new Error(cure);
    noteSkip(cure);
  }

  function judge(content: string): number | null {
    const path = join(folder, file);
    writeFileSync(path, content);
    return spawnSync(program, test(path), { encoding: 'utf8' }).status;
  }

  it.skipIf(!isHere)('as it is written, and would not if a word in it were wrong', async () => {
    const content = around(await contentOf(file));

    expect(judge(content)).toBe(0);
    expect(judge(content.replace(/dhcp-boot|filename|boot-file-name/, 'boot-from'))).not.toBe(0);
  });
});
