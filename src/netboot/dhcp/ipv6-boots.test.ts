import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readIpv6Boot } from './ipv6-boots.ts';

function solicit(duid: string, vendor: string, user = ''): Buffer {
  const option = (code: number, value: Buffer) => Buffer.concat([Buffer.of(0, code, 0, value.length), value]);
  const vendorClass = Buffer.concat([Buffer.of(0, 0, 1, 87, 0, vendor.length), Buffer.from(vendor)]);

  return Buffer.concat([
    Buffer.of(1, 7, 7, 7),
    option(1, Buffer.from(duid, 'hex')),
    option(15, Buffer.from(user)),
    option(16, vendorClass),
  ]);
}

const UUID = '0004' + '44454c4c420010358052b4c04f500001';
const mac = '00:23:24:00:00:11';

test.each([
  [
    'PXE, by address and UUID',
    solicit(UUID, 'PXEClient:Arch:00007'),
    'fe80::223:24ff:fe00:11%eth0',
    { protocol: 'PXE', mac, uuid: '4c4c4544-0042-3510-8052-b4c04f500001' },
  ],
  [
    'HTTP, by the MAC in its DUID',
    solicit('00030001002324000011', 'HTTPClient:Arch:00016'),
    'fe80::1',
    { protocol: 'HTTP', mac },
  ],
  ['iPXE', solicit(UUID, 'PXEClient:Arch:00007', 'iPXE'), 'fe80::1', undefined],
  ['an operating system', solicit(UUID, 'MSFT 5.0'), 'fe80::1', undefined],
])('only firmware is detected as a DHCPv6 boot client: %s', (_, bytes, sender, boot) => {
  expect(readIpv6Boot(bytes, sender)).toEqual(boot);
});

test('the parser never throws on a corrupt message', async () => {
  await fc.assert(
    fc.property(fc.nat(60), fc.nat(255), fc.nat(70), fc.string(), (at, byte, length, sender) => {
      const bytes = solicit(UUID, 'PXEClient:Arch:00007');
      bytes[at] = byte;
      expect(['PXE', undefined]).toContain(readIpv6Boot(bytes.subarray(0, length), sender)?.protocol);
    }),
    { numRuns: 2_000 },
  );
});
