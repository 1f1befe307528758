import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { macOf, messageTypeOf, OPTION, parseDhcpMessage, serializeDhcpMessage, type DhcpMessage } from './message.ts';

const byte = fc.integer({ min: 0, max: 255 });
const address = fc.tuple(byte, byte, byte, byte).map((parts) => parts.join('.'));
const text = (longest: number): fc.Arbitrary<string> =>
  fc.array(fc.integer({ min: 1, max: 255 }), { maxLength: longest }).map((codes) => String.fromCharCode(...codes));
/** Any option code except pad, end and overload. */
const code = fc.integer({ min: 1, max: 254 }).filter((value) => value !== OPTION.overload);

const message: fc.Arbitrary<DhcpMessage> = fc.record({
  op: byte,
  hardwareType: byte,
  hops: byte,
  xid: fc.integer({ min: 0, max: 0xffff_ffff }),
  secs: fc.integer({ min: 0, max: 0xffff }),
  flags: fc.integer({ min: 0, max: 0xffff }),
  ciaddr: address,
  yiaddr: address,
  siaddr: address,
  giaddr: address,
  chaddr: fc.uint8Array({ maxLength: 16 }).map((bytes) => new Uint8Array(bytes)),
  sname: text(63),
  file: text(127),
  options: fc
    .array(fc.tuple(code, fc.uint8Array({ maxLength: 600 })), { maxLength: 12 })
    .map((entries) => new Map(entries.map(([key, value]) => [key, new Uint8Array(value)]))),
});

describe('DHCP messages', () => {
  it('round-trip, including long options', async () => {
    await fc.assert(
      fc.property(message, (given) => {
        expect(parseDhcpMessage(serializeDhcpMessage(given))).toEqual(given);
      }),
    );
  });

  it('never make the parser throw', async () => {
    const noise = fc.uint8Array({ maxLength: 700 });
    const broken = fc
      .tuple(message, fc.nat({ max: 700 }), fc.array(fc.tuple(fc.nat({ max: 600 }), byte), { maxLength: 20 }))
      .map(([given, length, changes]) => {
        const bytes = serializeDhcpMessage(given).slice(0, length);
        for (const [at, value] of changes) if (at < bytes.length) bytes[at] = value;
        return bytes;
      });

    await fc.assert(
      fc.property(fc.oneof(noise, broken), (bytes) => {
        const read = parseDhcpMessage(bytes);
        if (read !== undefined) parseDhcpMessage(serializeDhcpMessage(read));
      }),
      { numRuns: 500 },
    );
  });

  it('may hold options in the `sname` and `file` fields if the overload option is set', () => {
    const given = Buffer.alloc(300);
    given.writeUInt32BE(0x63_82_53_63, 236);
    given.set([OPTION.overload, 1, 3, 255], 240);
    given.set([OPTION.messageType, 1, 1, 255], 108);
    given.set([OPTION.vendorClass, 3, 80, 88, 69, 255], 44);

    const read = parseDhcpMessage(given);

    expect(read && [messageTypeOf(read), read.file, read.sname]).toEqual([1, '', '']);
    expect(read?.options.get(OPTION.vendorClass)).toEqual(Uint8Array.of(80, 88, 69));
  });

  it('have a MAC only if the hardware type is Ethernet', () => {
    expect(macOf({ hardwareType: 1, chaddr: Uint8Array.of(0, 0x23, 0x24, 0, 0, 0xab) })).toBe('00:23:24:00:00:ab');
    expect(macOf({ hardwareType: 32, chaddr: new Uint8Array() })).toBeUndefined();
  });
});
