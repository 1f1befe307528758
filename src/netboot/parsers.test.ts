/** Fuzzes the network parsers: no input may cause an error or a harmful result. */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import '../../test/support/seed.ts';
import { runIpxe } from '../sim/firmware/ipxe.ts';
import { answerDhcp } from './dhcp/answer.ts';
import { answerLeaseRequest } from './dhcp/full.ts';
import { LeaseBook, ipv4ToNumber } from './dhcp/leases.ts';
import { OPTION, parseDhcpMessage, serializeDhcpMessage, type DhcpMessage } from './dhcp/message.ts';
import { readMatchboxTree } from './existing/matchbox-tree.ts';
import { parseRange } from './http/served-file.ts';
import { diskScript, holdScript } from './ipxe/script.ts';
import { servedPath } from './served-path.ts';
import { parseTftpPacket } from './tftp/packet.ts';
import { negotiate, Transfer } from './tftp/transfer.ts';

const FIRMWARE: readonly Buffer[] = Object.values(
  JSON.parse(readFileSync(new URL('../../test/fixtures/dhcp/firmware.json', import.meta.url), 'utf8')),
).map((hex) => Buffer.from(String(hex), 'hex'));

/** Messages that real firmware has sent, with some bytes changed and the end cut off. */
const almostFirmware = fc
  .tuple(
    fc.constantFrom(...FIRMWARE),
    fc.array(fc.tuple(fc.nat(600), fc.integer({ min: 0, max: 255 })), { maxLength: 8 }),
    fc.oneof({ weight: 5, arbitrary: fc.nat(100) }, fc.nat(600)),
  )
  .map(([message, changes, cut]) => {
    const bytes = Buffer.from(message.subarray(0, Math.max(0, message.length - cut)));
    for (const [at, value] of changes) if (at < bytes.length) bytes[at] = value;
    return bytes;
  });

describe('DHCP', () => {
  const server = { address: '10.0.4.2', http: 'http://10.0.4.2:8080' };

  test('a corrupt request gets a valid reply or none', async () => {
    await fc.assert(
      fc.property(almostFirmware, fc.constantFrom(67 as const, 4011 as const), (bytes, port) => {
        const message = parseDhcpMessage(bytes);
        if (message === undefined) return;

        const planFor = () => ({ kind: 'script', why: '' }) as const;
        const answer = answerDhcp({ message, port, server, planFor, pastReplies: [], now: 0 });
        if (answer.kind !== 'reply') return;

        expect([undefined, 36]).toContain(answer.client.uuid?.length);
        const reply = serializeDhcpMessage(answer.message);
        expect(parseDhcpMessage(reply)).toMatchObject({ op: 2, xid: message.xid, siaddr: server.address });
        expect(reply.length).toBeGreaterThanOrEqual(300);
      }),
    );
  });

  test("no sequence of requests gives a machine another machine's address", async () => {
    const plan = {
      from: ipv4ToNumber('10.0.4.50'),
      to: ipv4ToNumber('10.0.4.52'),
      reserved: new Map([['00:23:24:00:00:01', { address: '10.0.4.51', name: 'cp-1' }]]),
      taken: new Set(['10.0.4.2']),
    };
    const network = { subnet: '10.0.4.0/24', nameservers: [], nameOf: () => 'cp-1' };

    // Use few machines and addresses, so that they collide.
    const step = fc.record({
      bytes: almostFirmware,
      machine: fc.constantFrom(1, 2, 3, 4),
      type: fc.constantFrom(1, 3, 3, 3, 4, 7, 8, 0),
      asked: fc.option(fc.constantFrom(50, 51, 52, 53, 2)),
      ciaddr: fc.constantFrom('0.0.0.0', '10.0.4.50', '10.0.4.51', '255.255.255.255'),
      isChosen: fc.boolean(),
      waitsMs: fc.constantFrom(0, 40_000, 4_000_000),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        let now = 0;
        const book = new LeaseBook({ plan: () => plan, onLease: () => undefined, now: () => now });
        const holders = new Map<string, { readonly mac: string; readonly until: number }>();

        for (const { bytes, machine, type, asked, ciaddr, isChosen, waitsMs } of steps) {
          now += waitsMs;
          const parsed = parseDhcpMessage(bytes);
          if (parsed === undefined) continue;

          const options = new Map(parsed.options).set(OPTION.messageType, Uint8Array.of(type));
          if (asked !== null) options.set(OPTION.requestedAddress, Uint8Array.of(10, 0, 4, asked));
          if (isChosen) options.set(OPTION.serverIdentifier, Uint8Array.of(10, 0, 4, 2));
          const chaddr = Uint8Array.of(0, 0x23, 0x24, 0, 0, machine);
          const message = { ...parsed, op: 1, hardwareType: 1, chaddr, ciaddr, options };
          const answer = answerLeaseRequest({ message, server, book, network });
          if (type === 7 || type === 4)
            for (const [address, { mac }] of holders) if (mac.endsWith(String(machine))) holders.delete(address);
          if (answer.kind === 'silent') continue;

          expect(parseDhcpMessage(serializeDhcpMessage(answer.message))?.xid).toBe(message.xid);
          if (answer.leased === undefined) continue;

          const { mac, address } = answer.leased;
          expect(['10.0.4.50', '10.0.4.51', '10.0.4.52']).toContain(address);
          expect(address === '10.0.4.51').toBe(machine === 1);

          const holder = holders.get(address);
          if (holder !== undefined && holder.until > now) expect(holder.mac).toBe(mac);
          holders.set(address, { mac, until: now + 3_600_000 });
        }
      }),
    );
  });

  test('messages round-trip', async () => {
    const address = fc.tuple(fc.nat(255), fc.nat(255), fc.nat(255), fc.nat(255)).map((parts) => parts.join('.'));
    const message: fc.Arbitrary<DhcpMessage> = fc.record({
      op: fc.constantFrom(1, 2),
      hardwareType: fc.nat(255),
      hops: fc.nat(255),
      xid: fc.nat(0xff_ff_ff_ff),
      secs: fc.nat(0xff_ff),
      flags: fc.nat(0xff_ff),
      ciaddr: address,
      yiaddr: address,
      siaddr: address,
      giaddr: address,
      chaddr: fc.uint8Array({ maxLength: 16 }),
      sname: fc.stringMatching(/^[!-~]{0,63}$/),
      file: fc.stringMatching(/^[!-~]{0,127}$/),
      options: fc
        .uniqueArray(fc.tuple(fc.integer({ min: 1, max: 254 }), fc.uint8Array({ maxLength: 600 })), {
          selector: ([code]) => code,
          maxLength: 4,
        })
        // Skip option 52 (overload), which changes where other options are stored.
        .map((options) => new Map(options.filter(([code]) => code !== 52))),
    });
    await fc.assert(
      fc.property(message, (one) => {
        expect(parseDhcpMessage(serializeDhcpMessage(one))).toEqual(one);
      }),
    );
  });
});

describe('TFTP', () => {
  test('the parser never throws', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1_200 }), (bytes) => {
        const packet = parseTftpPacket(bytes);
        if (packet?.kind === 'read') negotiate(packet.options, 1_000);
      }),
    );
  });

  test('a file arrives intact despite packet loss', async () => {
    const run = fc.tuple(
      fc.nat(40_000),
      fc.integer({ min: 1, max: 8 }),
      fc.iterator(fc.nat(9), { minLength: Infinity }),
    );
    await fc.assert(
      fc.property(run, ([sizeBytes, windowSize, luck]) => {
        const options = negotiate(new Map([['windowsize', String(windowSize)]]), sizeBytes);
        const transfer = new Transfer(options, sizeBytes, 0);
        let has = -1;
        let now = 0;
        let sent = transfer.start();

        while (transfer.state === 'open') {
          // One packet in ten is lost. The client acknowledges the blocks it has, and the server retransmits if no ACK arrives.
          const arrives = (): boolean => (luck.next().value ?? 1) > 0;
          if (sent === 'options' && arrives()) has = Math.max(has, 0);
          else if (sent !== 'options')
            for (let block = sent.from; block <= sent.to; block += 1) if (block === has + 1 && arrives()) has = block;

          // A delayed old ACK must not be mistaken for the ACK of a future block.
          if (has > 1 && !arrives()) transfer.acknowledge(has - 2, now);
          const next = has >= 0 && arrives() ? transfer.acknowledge(has & 0xff_ff, now) : undefined;
          if (next === undefined) now += 1_000;
          sent = next ?? transfer.tick(now) ?? { from: 1, to: 0 };
        }

        // The transfer may fail if five packets in a row are lost. The client would then start over.
        if (transfer.state === 'done') expect(has).toBe(transfer.lastBlock);
      }),
    );
  });
});

test('no path escapes the served root', async () => {
  const part = fc.constantFrom('..', '.', '', 'a', '%2e%2e', 'b\\..', 'assets');
  await fc.assert(
    fc.property(fc.array(part), fc.constantFrom('/', '\\'), (parts, separator) => {
      expect(servedPath(parts.join(separator))?.split('/') ?? []).not.toContain('..');
    }),
  );
});

test('a parsed range always lies inside the file', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.nat(100), fc.nat(100), fc.nat(100), (text, first, last, sizeBytes) => {
      for (const header of [text, `bytes=${first}-${last}`, `bytes=-${last}`, `bytes=${first}-`]) {
        const range = parseRange(header, sizeBytes);
        if (range === undefined || range === 'outside') continue;
        expect(range.from).toBeGreaterThanOrEqual(0);
        expect(range.to).toBeLessThan(sizeBytes);
      }
    }),
  );
});

test('text from a machine or a file cannot inject an iPXE command', async () => {
  const text = fc
    .array(fc.constantFrom('\n', '||', '&&', '${uuid}', ' ', 'exit', 'chain http://10.0.4.66/x', ';', '#', '\\', 'a'))
    .map((parts) => parts.join(''));
  await fc.assert(
    fc.property(text, async (why) => {
      const scripts: Readonly<Record<string, string>> = {
        disk: diskScript(why),
        hold: holdScript(why, 'http://10.0.4.2:8080'),
      };
      for (const name of Object.keys(scripts)) {
        const asked: string[] = [];
        const outcome = await runIpxe(name, {
          settings: { uuid: 'u' },
          fetch: async (url) => {
            asked.push(url);
            return url in scripts ? new Response(scripts[url]) : new Response('', { status: 404 });
          },
        });
        expect(outcome.kind).toBe('local');
        expect(asked).not.toContain('http://10.0.4.66/x');
      }
    }),
  );
});

test('any matchbox folder can be parsed, and a match is always one of its groups', async () => {
  const labels = fc.dictionary(fc.constantFrom('mac', 'uuid', 'arch'), fc.constantFrom('00:23:24:00:00:01', 'x', ''));
  const group = fc
    .record({ profile: fc.constantFrom('a', 'b'), selector: fc.option(labels) })
    .map((one) => JSON.stringify(one));
  const content = fc.oneof(group, fc.json(), fc.string());
  await fc.assert(
    fc.property(fc.array(content, { maxLength: 5 }), content, labels, (groups, profile, said) => {
      const files = groups.map((text, index) => [`groups/${index}.json`, text] as const);
      const tree = readMatchboxTree(new Map([...files, ['profiles/a.json', profile]]));
      const found = tree.find(new Map(Object.entries(said)));
      if (found !== undefined) expect(files[Number(found.group)]).toBeDefined();
    }),
  );
});
