/** Values that cannot identify a machine: placeholders left in firmware, and MAC addresses of adapters that move between machines. */

/** Placeholders from the SMBIOS tables of AMI, Phoenix and Insyde boards. Case, spaces and full stops are ignored. */
const SERIALS: ReadonlySet<string> = new Set(
  [
    'Default string',
    'To be filled by O.E.M.',
    'To be filled by OEM',
    'System Serial Number',
    'Base Board Serial Number',
    'Chassis Serial Number',
    'Serial Number',
    'SerNum0',
    'Not Specified',
    'Not Available',
    'Not Applicable',
    'Not Defined',
    'No Serial',
    'None',
    'N/A',
    'Null',
    'Unknown',
    'Invalid',
    'Empty',
    'OEM',
    'Default',
    '0123456789',
    '1234567890',
    '123456789',
    '12345678',
    '1234567',
    '123456',
  ].map(normalizeSerial),
);

/** Placeholder UUIDs, without hyphens. The first two are AMI's default in both byte orders, which systemd also rejects. */
const UUIDS: ReadonlySet<string> = new Set([
  '03000200040005000006000700080009',
  '00020003000400050006000700080009',
  // Dell without a service tag.
  '4c4c454400002010802080c04f202020',
  '123456781234567890abcddeefaabbcc',
  '12345678123456781234567812345678',
  '0123456789abcdef0123456789abcdef',
]);

/** MAC prefixes of dock and USB adapter vendors, from the IEEE registry. Such a MAC moves with the adapter. */
const ADAPTER_MAKERS: Readonly<Record<string, string>> = {
  '00:05:1b': 'Magic Control Technology',
  '00:0e:c6': 'ASIX',
  '00:50:b6': 'Good Way',
  '64:4b:f0': 'CalDigit',
  '8c:ae:4c': 'Plugable',
  '9c:eb:e8': 'BizLink',
  'a0:ce:c8': 'CE Link',
};

/** Addresses from examples, from network cards that were never programmed, and from copied virtual machines. */
const MACS: ReadonlySet<string> = new Set([
  '00:11:22:33:44:55',
  '01:23:45:67:89:ab',
  '02:00:00:00:00:00',
  '12:34:56:78:9a:bc',
  'aa:bb:cc:dd:ee:ff',
  'de:ad:be:ef:00:00',
  'de:ad:be:ef:ca:fe',
  '00:e0:4c:00:00:00',
  '00:e0:4c:36:00:01',
  '00:e0:4c:68:00:01',
  '52:54:00:12:34:56',
  '88:88:88:88:87:88',
]);

/** Explains why a serial number cannot identify a machine. Undefined if it may be unique. */
export function whySerialIsShared(serial: string): string | undefined {
  const text = normalizeSerial(serial);
  if (text === '') return 'it is empty';
  return SERIALS.has(text) || isRepeatedCharacter(text) ? 'it is a firmware placeholder' : undefined;
}

export function whyUuidIsShared(uuid: string): string | undefined {
  const digits = uuid.toLowerCase().replaceAll(/[^0-9a-f]/g, '');
  return UUIDS.has(digits) || isRepeatedCharacter(digits) || /^(..)\1{15}$/.test(digits)
    ? 'it is a firmware placeholder'
    : undefined;
}

export function whyMacIsShared(mac: string): string | undefined {
  const address = mac.toLowerCase().replaceAll('-', ':');
  return MACS.has(address) || isRepeatedCharacter(address.replaceAll(':', ''))
    ? 'many machines have it'
    : whyMacMoves(address);
}

/** Explains that the MAC belongs to a dock or USB adapter, which may move to another machine. Undefined for other MACs. */
export function whyMacMoves(mac: string): string | undefined {
  const maker = ADAPTER_MAKERS[mac.toLowerCase().replaceAll('-', ':').slice(0, 8)];
  return maker === undefined ? undefined : `it belongs to a dock or USB adapter (${maker}) and moves with it`;
}

function isRepeatedCharacter(text: string): boolean {
  return text.length > 0 && [...text].every((character) => character === text[0]);
}

function normalizeSerial(text: string): string {
  return text.toLowerCase().replaceAll(/[\s.]/g, '');
}
