import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { wallClock } from '../../base/system.ts';
import type { BootingMachine } from '../boot/directory.ts';
import { createBootListener, type BootListener, type BootListenerEvent } from './boot-listener.ts';
import { parseRange } from './served-file.ts';

describe('the boot server over HTTP', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-http-'));
  const events: BootListenerEvent[] = [];
  const asked: BootingMachine[] = [];
  let listener: BootListener;
  let base = '';

  beforeAll(async () => {
    const path = join(folder, 'blob');
    writeFileSync(path, '0123456789');
    listener = createBootListener({
      clock: wallClock,
      decider: {
        planFor: () => ({ kind: 'ignore', why: '' }),
        leadScript: (isOffline = false) => `#!ipxe\n${isOffline ? 'ifconf\n' : ''}lead\n`,
        scriptFor(machine) {
          if (machine.serial === 'LONG') throw new Error('the kernel command line of w-1 is too long');
          asked.push(machine);
          return { text: '#!ipxe\nown\n', gives: 'talos', why: '' };
        },
      },
      findFile(name) {
        if (name === 'gone') return { path: `${path}-gone`, sizeBytes: 10, tag: 'abc' };
        return name === 'assets/uki.efi' ? { path, sizeBytes: 10, tag: 'abc' } : undefined;
      },
      emit: (event) => events.push(event),
    });
    listener.server.listen(0, '127.0.0.1');
    await once(listener.server, 'listening');
    const address = listener.server.address();
    base = `http://127.0.0.1:${address !== null && typeof address === 'object' ? address.port : 0}`;
  });

  afterAll(() => {
    listener.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('supports HEAD with a content length, content types by file extension, and range requests', async () => {
    const head = await fetch(`${base}/assets/uki.efi`, { method: 'HEAD' });
    const part = await fetch(`${base}/assets/uki.efi`, { headers: { range: 'bytes=4-' } });
    const changed = await fetch(`${base}/assets/uki.efi`, { headers: { range: 'bytes=4-', 'if-range': '"old"' } });

    expect([head.status, head.headers.get('content-length'), head.headers.get('content-type')]).toEqual([
      200,
      '10',
      'application/efi',
    ]);
    expect([part.status, await part.text(), part.headers.get('content-range')]).toEqual([
      206,
      '456789',
      'bytes 4-9/10',
    ]);
    expect([changed.status, await changed.text()]).toEqual([200, '0123456789']);
  });

  it('truncates and sanitises the identity that a machine reports', async () => {
    const answer = await fetch(
      `${base}/ipxe?mac=00-23-24-00-00-AB&uuid=4C4C&serial=${'x'.repeat(99)}&product=a%1b%5b2J`,
    );

    expect(await answer.text()).toBe('#!ipxe\nown\n');
    expect(asked.at(-1)).toEqual({ mac: '00:23:24:00:00:ab', uuid: '4c4c', serial: 'x'.repeat(64), product: 'a?[2J' });
  });

  it("reads the MACs of a machine's other NICs, and skips empty or invalid entries", async () => {
    await fetch(`${base}/ipxe?mac=00-23-24-00-00-01&macs=00-23-24-00-00-01,00-23-24-00-00-0A,,x,`);

    expect(asked.at(-1)).toEqual({ mac: '00:23:24:00:00:01', otherMacs: ['00:23:24:00:00:0a'] });
  });

  it.each(['x ; shell #', '00:23:24:00:00:01 --role controlplane', '00:23:24:00:00'])(
    'ignores the invalid MAC %j, which would otherwise appear in a suggested command',
    async (mac) => {
      await fetch(`${base}/ipxe?${new URLSearchParams({ mac, serial: '`a`' })}`);

      expect(asked.at(-1)).toEqual({ serial: '?a?' });
    },
  );

  it('reports a script error or a deleted file, and keeps serving', async () => {
    expect((await fetch(`${base}/ipxe?serial=LONG`)).status).toBe(500);
    await expect(fetch(`${base}/gone`).then((answer) => answer.text())).rejects.toThrow();
    expect((await fetch(`${base}/boot.ipxe`)).status).toBe(200);

    expect(events.filter(({ kind }) => kind === 'broken')).toMatchObject([
      { file: '/ipxe', why: 'the kernel command line of w-1 is too long' },
      { file: '/gone', why: expect.stringContaining('ENOENT') },
    ]);
  });

  it('also serves the first script as autoexec.ipxe for iPXE 2, and rejects unknown paths and methods', async () => {
    // autoexec.ipxe runs before iPXE has requested an address.
    expect(await (await fetch(`${base}/ipxe/arm64/autoexec.ipxe`)).text()).toBe('#!ipxe\nifconf\nlead\n');
    expect(await (await fetch(`${base}/boot.ipxe`)).text()).toBe('#!ipxe\nlead\n');
    for (const path of ['/nothing', '/%2e%2e/etc/passwd', '/%zz', '/boot-from-disk.efi'])
      expect((await fetch(`${base}${path}`)).status, path).toBe(404);
    expect((await fetch(`${base}/boot.ipxe`, { method: 'POST' })).status).toBe(405);
  });

  it.each([
    ['bytes=0-0', { from: 0, to: 0 }],
    ['bytes=8-99', { from: 8, to: 9 }],
    ['bytes=-3', { from: 7, to: 9 }],
    ['bytes=10-', 'outside'],
    ['bytes=5-2', undefined],
    ['bytes=0-1,4-5', undefined],
    [undefined, undefined],
  ])('parses the range %s', (header, range) => expect(parseRange(header, 10)).toEqual(range));
});
