import { expect, test } from 'vitest';
import { document, verdict } from '../../test/support/checked.ts';

const VARIABLE = 'variables: { X: { env: X } }';

test.each(
  [
    '{ machine: { logging: { destinations: [{ endpoint: "${X}", format: json_lines }] } } }',
    '{ machine: { logging: { destinations: [{ endpoint: "udp://logs:${X}", format: json_lines }] } } }',
    '{ machine: { logging: { destinations: [{ endpoint: "udp://logs:514", format: "${X}" }] } } }',
    '{ machine: { nodeLabels: { site: "${X}" }, certSANs: ["${X}"] } }',
    '{ cluster: { extraManifests: ["${X}"] } }',
    document('KmsgLogConfig', 'name: log, url: "${X}"'),
    document('EventSinkConfig', 'endpoint: "${X}"'),
    document('ResolverConfig', 'nameservers: [{ address: "${X}" }]'),
    document('RegistryMirrorConfig', 'name: docker.io, endpoints: [{ url: "${X}" }]'),
    document('DummyLinkConfig', 'name: d0, addresses: [{ address: "${X}" }]'),
    document('DummyLinkConfig', 'name: d0, mtu: "${X}"'),
    document('WatchdogTimerConfig', 'device: /dev/watchdog0, timeout: "${X}"'),

    document('StaticHostConfig', 'name: "${X}", hostnames: [nas]'),
  ].flatMap((patch) => ['v1.13.9', 'v1.14.1'].map((talos) => [talos, patch])),
)('check reports nothing about a variable’s sample value on %s in %s', async (talos, patch) => {
  expect(await verdict(VARIABLE, `talos: ${talos}, patches: [${patch}]`)).toEqual([]);
});

test.each([
  ['{ machine: { logging: { destinations: [{ endpoint: "${X}", format: xml }] } } }', 'talos-refuses'],
  ['{ machine: { logging: { destinations: [{ endpoints: "${X}" }] } } }', 'patch-unknown-key'],
])('check still finds a mistake next to a variable in %s', async (patch, rule) => {
  expect(await verdict(VARIABLE, `patches: [${patch}]`)).toEqual([`error ${rule}`]);
});

test('a rejected patch is only a warning if a sample value may be the cause', async () => {
  const patch = document('NetworkDefaultActionConfig', 'ingress: "${X}"');

  expect(await verdict(VARIABLE, `patches: [${patch}]`)).toEqual(['warning patch-refused']);
});
