import { expect, test } from 'vitest';
import { document, verdict } from '../../../test/support/checked.ts';

const PART = 'path: /etc/cri/conf.d/20-customization.part';
const SERVICE = [
  document('ExtensionServiceConfig', 'name: tailscale, environment: [A=b]'),
  document('ExtensionServiceConfig', 'name: tailscale, $patch: delete'),
] as const;

test.each([
  ['the config of a service', 'image: { extensions: [tailscale] }', ...SERVICE],
  [
    'a route of Tailscale',
    'image: { extensions: [tailscale] }',
    SERVICE[0].replace('A=b', 'TS_ROUTES=10.0.3.4/28'),
    SERVICE[1],
  ],
  ['a service without its extension', '', ...SERVICE],
  [
    'a module',
    'image: { extensions: [zfs] }',
    '{ machine: { kernel: { modules: [{ name: zfs }] } } }',
    '{ machine: { kernel: { modules: [{ name: zfs, $patch: delete }] } } }',
  ],
  [
    'the document of a module',
    'talos: v1.14.1, image: { extensions: [zfs] }',
    document('KernelModuleConfig', 'name: zfs'),
    document('KernelModuleConfig', 'name: zfs, $patch: delete'),
  ],
  [
    'a file of containerd',
    '',
    `{ machine: { files: [{ ${PART}, op: create, content: '[plugins."io.containerd.grpc.v1.cri"]' }] } }`,
    `{ machine: { files: [{ ${PART}, $patch: delete }] } }`,
  ],
  [
    'a tailnet as the network of the kubelet',
    '',
    '{ machine: { kubelet: { nodeIP: { validSubnets: [100.64.0.0/10] } } } }',
    '{ machine: { kubelet: { nodeIP: { $patch: delete } } } }',
  ],
  [
    'a VIP on a worker',
    '',
    '{ machine: { network: { interfaces: [{ interface: net1, dhcp: true, vip: { ip: 10.0.4.9 } }] } } }',
    '{ machine: { network: { interfaces: [{ interface: net1, $patch: delete }] } } }',
  ],
  [
    'a taint of a worker',
    '',
    '{ machine: { nodeTaints: { a: NoSchedule } } }',
    '{ machine: { nodeTaints: { a: { $patch: delete } } } }',
  ],
  [
    'an extension in machine.install',
    '',
    '{ machine: { install: { extensions: [{ image: r.example/zfs }] } } }',
    '{ machine: { install: { extensions: { $patch: delete } } } }',
  ],
])('check judges %s that a later patch deletes as if it was never written', async (_, file, patch, deletion) => {
  const without = await verdict(file);

  expect(await verdict(file, `patches: [${patch}]`)).not.toEqual(without);
  expect(await verdict(file, `patches: [${patch}, ${deletion}]`)).toEqual(without);
});
