/**
 * `ichor export netboot` by the built program, against a simulated factory: what it writes is served over HTTP, and machines with
 * iPXE (a reader of its scripts) fetch from it. Firmware and DHCP are not here: test/real/netboot-dhcp.test.ts.
 */
import { serve, type ServerType } from '@hono/node-server';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createSimFactory, type SimFactory } from '../../src/sim/factory/factory.ts';
import { wallClock } from '../../src/base/system.ts';
import { Sandbox } from '../support/cli.ts';
import { runIpxe, type IpxeOutcome } from '../../src/sim/firmware/ipxe.ts';

const spec = (factory: string): string => `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { factory: "${factory}" }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1:
    role: worker
    address: 10.0.4.111
    mac: "00:23:24:00:00:11"
    install: { disk: { serial: S11 } }
    hardware: [amd-strix-halo]
  w-2: { role: worker, address: 10.0.4.112, install: { disk: { serial: S12 } } }
`;

describe('ichor export netboot', () => {
  const sandbox = new Sandbox();
  let factory: SimFactory;
  let factoryServer: ServerType;
  let fileServer: Server;
  let server = '';

  beforeAll(async () => {
    factory = createSimFactory({ clock: wallClock });
    const base = await new Promise<string>((resolve) => {
      factoryServer = serve({ fetch: factory.app.fetch, hostname: '127.0.0.1', port: 0 }, ({ port }) =>
        resolve(`http://127.0.0.1:${port}`),
      );
    });
    fileServer = createServer((request, response) => {
      const path = sandbox.path('served', decodeURIComponent(request.url ?? ''));
      if (!existsSync(path)) return response.writeHead(404).end('not found');
      return response.end(readFileSync(path));
    });
    await new Promise<void>((resolve) => fileServer.listen(0, '127.0.0.1', resolve));
    const address = fileServer.address();
    server = `http://127.0.0.1:${address !== null && typeof address === 'object' ? address.port : 0}`;
    writeFileSync(sandbox.path('cluster.yaml'), spec(base));
  });

  afterAll(() => {
    factoryServer.close();
    fileServer.close();
    sandbox.remove();
  });

  const boot = (mac: string, uuid = ''): Promise<IpxeOutcome> =>
    runIpxe(`${server}/ipxe/boot.ipxe`, { settings: { 'netX/mac': mac, uuid }, fetch });

  it('each machine fetches its own kernel, initramfs and arguments by its MAC, from a path with the version', async () => {
    const { code, stderr, stdout } = await sandbox.run([
      'export',
      'netboot',
      '--to',
      'served',
      '--server',
      server,
      '--download',
      '--output',
      'json',
    ]);
    expect(stderr).toContain('w-2 has neither mac nor uuid, so it gets no boot files');
    expect(code, stderr).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ v: 1, server, left: ['w-2'] });

    const plain = await boot('00:23:24:00:00:01');
    const worker = await boot('00:23:24:00:00:11');

    if (plain.kind !== 'boot' || worker.kind !== 'boot') throw new Error('not booted');

    expect(plain.kernel).toMatch(/\/assets\/talos\/v1\.13\.9\/[0-9a-f]{64}\/metal-amd64\/vmlinuz$/);
    expect(worker.kernel).not.toBe(plain.kernel);
    expect(worker.args).toEqual(expect.arrayContaining(['initrd=initramfs.xz', 'pti=on', 'amd_iommu=off']));
    expect(plain.args).not.toContain('amd_iommu=off');
    expect(Object.keys(worker.initrds)).toEqual(['initramfs.xz']);
  });

  it('the arguments on each script are the factory’s own', async () => {
    const [{ urls }] = JSON.parse(
      (await sandbox.run(['image', 'urls', '--node', 'w-1', '--output', 'json'])).stdout,
    ).nodes;
    const theirs = (await (await fetch(urls.cmdline)).text()).trim().split(/\s+/);
    const worker = await boot('00:23:24:00:00:11');

    expect(worker.kind === 'boot' && worker.args.slice(1)).toEqual(theirs);
  });

  it('a machine that nobody named, and one whose image cannot be fetched, boot from their disk', async () => {
    expect(await boot('00:00:00:00:00:99', '4c4c4544-0042-3510-8052-b4c04f4a3732')).toMatchObject({ kind: 'local' });

    const broken = await runIpxe(`${server}/ipxe/boot.ipxe`, {
      settings: { 'netX/mac': '00:23:24:00:00:01' },
      fetch: (url) => (url.endsWith('initramfs.xz') ? Promise.reject(new Error('reset')) : fetch(url)),
    });
    expect(broken).toMatchObject({
      kind: 'local',
      printed: expect.arrayContaining([expect.stringContaining('cp-1: Talos could not be fetched')]),
    });
  });

  it('for matchbox it writes groups and profiles; those of a node that is gone are taken away, others’ files stay', async () => {
    mkdirSync(sandbox.path('matchbox', 'groups'), { recursive: true });
    writeFileSync(sandbox.path('matchbox', 'groups', 'printer.json'), '{"id":"printer","profile":"x"}');
    const args = ['export', 'netboot', '--to', 'matchbox', '--server', server, '--for', 'matchbox'];
    await sandbox.run(args);
    const before = readdirSync(sandbox.path('matchbox', 'groups'));
    const { stdout } = await sandbox.run([...args, '--node', 'cp-1', '--output', 'json']);

    expect(before).toEqual(['cp-1.json', 'printer.json', 'w-1.json']);
    expect(readdirSync(sandbox.path('matchbox', 'groups'))).toEqual(['cp-1.json', 'printer.json']);
    expect(JSON.parse(stdout).removed).toEqual(expect.arrayContaining(['groups/w-1.json']));
  });

  it('nothing that is written holds a machine config, and one that lies there is warned of', async () => {
    const files = readdirSync(sandbox.path('served'), { recursive: true, encoding: 'utf8' });
    const texts = files.filter((file) => /\.(ipxe|conf|md|json)$/.test(file));
    for (const file of texts)
      expect(readFileSync(join(sandbox.path('served'), file), 'utf8')).not.toMatch(/talos\.config|PRIVATE KEY|token:/);
    expect(texts.length).toBeGreaterThan(6);

    writeFileSync(sandbox.path('served', 'assets', 'controlplane1.yaml'), 'machine:\n  token: abc\n  ca: {}\n');
    const { stderr } = await sandbox.run(['export', 'netboot', '--to', 'served', '--server', server]);
    expect(stderr).toContain('served/assets/controlplane1.yaml looks like a machine config');
  });

  it.each([
    [['--to', 'x'], 'no URL is set for the server that will host the boot files'],
    [['--to', 'x', '--server', 'ftp://10.0.4.2'], 'is not the URL of an HTTP server'],
    [['--to', 'x', '--server', 'http://10.0.4.2/a\nshell'], 'is not the URL of an HTTP server'],
    [['--to', 'x', '--server', 'http://10.0.4.2/a || shell'], 'is not the URL of an HTTP server'],
    [['--to', 'x', '--server', 'http://nas.lan'], 'firmware needs the IPv4 address of the TFTP server'],
    [['--to', 'x', '--server', 'http://nas.lan', '--tftp', 'nas'], '--tftp nas is not an IPv4 address'],
    [
      ['--to', 'x', '--server', 'http://10.0.4.2', '--node', 'w-2'],
      'no node of cluster.yaml can be identified at boot',
    ],
  ])('%j is refused: %s', async (args, why) => {
    const { code, stderr } = await sandbox.run(['export', 'netboot', ...args]);

    expect([code, existsSync(sandbox.path('x'))]).toEqual([1, false]);
    expect(stderr).toContain(why);
    expect(stderr).toContain('hint:');
  });

  it('primary, backup and image host of the file are what list and explain say and what the files are made for', async () => {
    const policy = 'boot: { primary: usb, backup: pxe, server: "http://10.0.4.2:8080" }';
    const text = readFileSync(sandbox.path('cluster.yaml'), 'utf8').replace(
      'mac: "00:23:24:00:00:01"',
      `mac: "00:23:24:00:00:01", ${policy}`,
    );
    writeFileSync(sandbox.path('policy.yaml'), text);
    const on = ['--file', 'policy.yaml', '--node', 'cp-1'];

    const listed = await sandbox.run(['image', 'list', ...on, '--output', 'json']);
    const explained = await sandbox.run(['image', 'explain', ...on]);
    await sandbox.run(['export', 'netboot', ...on, '--to', 'by-policy']);

    expect(JSON.parse(listed.stdout).nodes[0].boot).toEqual({
      primary: 'usb',
      backup: 'pxe',
      server: 'http://10.0.4.2:8080',
    });
    expect(explained.stdout).toContain(
      'first boot from a USB stick (ichor image usb cp-1), else from the network (PXE)',
    );
    expect(explained.stdout).toContain('firmware order: disk, then USB, then network');
    expect(readFileSync(sandbox.path('by-policy', 'dhcp', 'dnsmasq-proxy.conf'), 'utf8')).toContain(
      'dhcp-boot=tag:ipxe,http://10.0.4.2:8080/ipxe/boot.ipxe,,10.0.4.2',
    );
  });

  it('plain `ichor export` is as it was: configs to leave with', async () => {
    await sandbox.writeSecrets();
    writeFileSync(
      sandbox.path('keyed.yaml'),
      `${readFileSync(sandbox.path('cluster.yaml'), 'utf8')}secrets: secrets.yaml\n`,
    );
    const { code } = await sandbox.run(['export', '--file', 'keyed.yaml', '--to', 'plain']);

    expect([code, readdirSync(sandbox.path('plain'))]).toEqual([0, ['README.md', 'cp-1.yaml', 'w-1.yaml', 'w-2.yaml']]);
  });
});
