import { expect, it } from 'vitest';
import type { OpenPort } from './port-owner.ts';
import { passedSockets } from './passed-sockets.ts';

const PORTS: readonly OpenPort[] = [
  { protocol: 'udp', port: 67 },
  { protocol: 'udp', port: 4011 },
  { protocol: 'udp', port: 69 },
  { protocol: 'tcp', port: 8080 },
];

function passed(env: Readonly<Record<string, string>>, ports = PORTS) {
  return passedSockets({ env: { LISTEN_PID: '7', ...env }, pid: 7, portOf: (descriptor) => ports[descriptor - 3] });
}

it('sockets are identified by name, or else by port', () => {
  expect(passed({ LISTEN_FDS: '4' })).toEqual({ dhcp: 3, proxydhcp: 4, tftp: 5, http: 6 });
  expect(passed({ LISTEN_FDS: '2', LISTEN_FDNAMES: 'tftp:dhcp' })).toEqual({ tftp: 3, dhcp: 4 });
});

it('sockets meant for another process are ignored, and unexpected sockets are refused', () => {
  expect(passed({ LISTEN_FDS: '4', LISTEN_PID: '6' })).toEqual({});
  expect(passed({})).toEqual({});
  expect(() => passed({ LISTEN_FDS: '1' }, [{ protocol: 'udp', port: 53 }])).toThrow('UDP port 53 (unnamed)');
  expect(() =>
    passed(
      { LISTEN_FDS: '2' },
      [PORTS[3], PORTS[3]].flatMap((one) => one ?? []),
    ),
  ).toThrow('TCP port 8080');
});
