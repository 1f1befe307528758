import { expect, test } from 'vitest';
import { whyMacIsShared, whySerialIsShared, whyUuidIsShared } from './shared-identity.ts';

test.each([
  'Default string',
  'To Be Filled By O.E.M.',
  'System Serial Number',
  ' ',
  '00000000',
  'FFFFFFFF',
  '............',
  '0123456789',
])('the serial number "%s" does not identify a machine', (serial) => {
  expect(whySerialIsShared(serial)).toBeDefined();
});

test.each([
  '03000200-0400-0500-0006-000700080009',
  '00020003-0004-0005-0006-000700080009',
  '00000000-0000-0000-0000-000000000000',
  'FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF',
  'fefefefe-fefe-fefe-fefe-fefefefefefe',
])('the UUID %s does not identify a machine', (uuid) => {
  expect(whyUuidIsShared(uuid)).toBeDefined();
});

test.each(['00:00:00:00:00:00', 'FF-FF-FF-FF-FF-FF', '00:0E:C6:81:2A:03', '52:54:00:12:34:56', 'aa:bb:cc:dd:ee:ff'])(
  'the MAC %s does not identify a machine',
  (mac) => {
    expect(whyMacIsShared(mac)).toBeDefined();
  },
);

test('a unique serial number, UUID or MAC identifies a machine', () => {
  expect(whySerialIsShared('PF3X0A1B')).toBeUndefined();
  expect(whySerialIsShared('S1')).toBeUndefined();
  expect(whyUuidIsShared('4c4c4544-0042-3510-8056-b4c04f4a3333')).toBeUndefined();
  expect(whyMacIsShared('00:e0:4c:12:7f:33')).toBeUndefined();
  expect(whyMacIsShared('bc:24:11:aa:00:01')).toBeUndefined();
});
