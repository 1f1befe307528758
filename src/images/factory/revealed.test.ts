import { expect, test } from 'vitest';
import { revealedBy } from './revealed.ts';

test.each([
  ['console=ttyS0,115200', undefined],
  ['-console', undefined],
  ['nvme_core.io_timeout=4294967295', undefined],
  ['talos.dashboard.disabled=1', undefined],
  ['amdgpu.gttsize=131072', undefined],
  ['root=PARTUUID=0fc63daf-8483-4772-8e79-3d69d8477de4', undefined],
  ['ip=enx002324000001:dhcp', 'ip (an address)'],
  ['talos.logging.kernel=udp://10.0.4.9:514', 'talos.logging.kernel (an address)'],
  ['nfsroot=[fd00:4::9]:/talos', 'nfsroot (an address)'],
  ['talos.config=https://boot.example/config', 'talos.config (the address of a server)'],
  ['talos.config=https://me:pw@boot.example/config', 'talos.config (it looks like a secret)'],
  ['siderolink.api=grpc://omni.example:8090?jointoken=abc', 'siderolink.api (it looks like a secret)'],
  ['talos.environment=KEY=9f86d081884c7d659a2feaa0c55ad015', 'talos.environment (it looks like a secret)'],
  ['talos.config.inline=KLUv', 'talos.config.inline (a machine config)'],
])('the kernel argument %s reveals: %s', (argument, what) => {
  const revealed = revealedBy({ customization: { extraKernelArgs: [argument] } });

  expect(revealed).toEqual(what === undefined ? [] : [`the kernel argument ${what}`]);
});

test("Talos' META values are classified by their key, and user values by their content", () => {
  const meta = [
    { key: 10, value: 'addresses: []' },
    { key: 12, value: 'rack 4' },
    { key: 13, value: 'gateway 10.0.4.1' },
  ];

  expect(revealedBy({ customization: { meta } })).toEqual([
    'the META value 0x0a (the addresses of a machine)',
    'the META value 0x0d (an address)',
  ]);
});

test('extensions reveal nothing private', () => {
  const systemExtensions = { officialExtensions: ['siderolabs/tailscale'] };

  expect(revealedBy({ customization: { systemExtensions } })).toEqual([]);
});
