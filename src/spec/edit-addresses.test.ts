import { describe, expect, test } from 'vitest';
import { editAddresses } from './edit-addresses.ts';

const FILE = `# my cluster
ichor: 1   # format
nodes:
  # the one in the cellar
  cp-1: { role: controlplane, address: dhcp, mac: "00:23:24:00:00:01" } # noisy
  w-1:
    role: worker
    address: { reserved: 10.0.4.7 }  # by the router
    mac: "00:23:24:00:00:02"
  w-2: { role: worker, mac: "00:23:24:00:00:03" }
  w-3:

    # which is new
    role: worker
    mac: "00:23:24:00:00:04"
patches:
  - machine: { sysctls: { a: '1' } }
`;

describe('editing addresses in a cluster file', () => {
  test('replaces or adds the given addresses, and preserves all other text', () => {
    const edited = editAddresses(FILE, [
      { node: 'w-3', ip: '10.0.4.24' },
      { node: 'cp-1', ip: '10.0.4.21' },
      { node: 'w-1', ip: '10.0.4.22' },
      { node: 'w-2', ip: '10.0.4.23' },
    ]);

    expect(edited).toBe(
      FILE.replace('address: dhcp,', 'address: { reserved: 10.0.4.21 },')
        .replace('reserved: 10.0.4.7', 'reserved: 10.0.4.22')
        .replace('w-2: { role', 'w-2: { address: { reserved: 10.0.4.23 }, role')
        .replace('new\n    role: worker', 'new\n    address: { reserved: 10.0.4.24 }\n    role: worker'),
    );
  });

  test('does nothing for an empty list of changes, and preserves Windows line endings', () => {
    const windows = FILE.replaceAll('\n', '\r\n');

    expect(editAddresses(windows, [])).toBe(windows);
    expect(editAddresses(windows, [{ node: 'w-3', ip: '10.0.4.24' }]).replaceAll('\r\n', '')).not.toContain('\n');
  });

  test.each(['nodes: { a: *x }\n', 'nodes: { a: worker }\n', 'nodes: { b: {} }\n', 'nodes: { a: {} }\n'])(
    'throws if the address cannot be written automatically: %s',
    (text) => {
      expect(() => editAddresses(text, [{ node: 'a', ip: '10.0.4.1' }])).toThrow('address of a');
    },
  );
});
