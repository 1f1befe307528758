import { expect, test } from 'vitest';
import { lintWith } from '../../../test/support/linted.ts';

test.each([
  ['https://k8s.example.com:6443', 'warning', 'Write `k8s.example.com`.'],
  ['10.0.4.9:6443', 'warning', 'Write `10.0.4.9`.'],
  ['10.0.4.0/24', 'warning', 'Write the addresses one by one. A certificate cannot cover a network.'],
  ['küche.lan', 'error', 'Write `xn--kche-0ra.lan`.'],
])('%s is reported as an invalid SAN, in the cluster file and in a patch', async (name, severity, hint) => {
  const found = { severity, rule: 'cert-name', hint };
  const patch = `patches:\n  - cluster: { apiServer: { certSANs: [k8s.lan, "${name}"] } }\n`;

  expect(await lintWith(`certSANs: [k8s.lan, "${name}"]\n`)).toMatchObject([{ ...found, where: { line: 15 } }]);
  expect(await lintWith(patch)).toMatchObject([{ ...found, where: { line: 16 } }]);
});

test('hostnames, IP addresses and wildcards are valid SANs', async () => {
  expect(await lintWith('certSANs: [k8s.lan, "*.example.com", 10.0.4.9, "fd00::1", my_host]\n')).toEqual([]);
});
