import { expect, test } from 'vitest';
import { draftFromConfigs } from './from-configs.ts';
import { classifyFiles } from './machine-configs.ts';

function notesOf(images: string): readonly string[] {
  const text = `machine:
  type: controlplane
  network: { hostname: cp-1, interfaces: [{ interface: eth0, addresses: [10.0.4.101/24] }] }
  ${images}
cluster: { clusterName: lab, controlPlane: { endpoint: "https://10.0.4.101:6443" } }
`;
  const { configs } = classifyFiles([{ file: 'cp-1.yaml', text }]);

  return draftFromConfigs(configs, { secrets: 'secrets.yaml', source: 'a test' }).notes.map(({ what }) => what);
}

test('a version missing from the config is reported as a guess, because a wrong guess would cause an upgrade', () => {
  const installer = 'install: { image: "ghcr.io/siderolabs/installer:v1.12.1" }';
  const kubelet = 'kubelet: { image: "ghcr.io/siderolabs/kubelet:v1.34.1" }';

  expect(notesOf(`${installer}\n  ${kubelet}`)).toEqual([]);
  expect(notesOf(kubelet)).toEqual([expect.stringMatching(/^talos: v/)]);
  expect(notesOf('install: { image: "ghcr.io/siderolabs/installer:latest" }')).toEqual([
    expect.stringMatching(/^talos: v/),
    expect.stringMatching(/^kubernetes: v/),
  ]);
});

function valuesOf(...texts: readonly string[]): readonly Readonly<Record<string, unknown>>[] {
  const { configs } = classifyFiles(texts.map((text, index) => ({ file: `n-${index + 1}.yaml`, text })));
  const { draft } = draftFromConfigs(configs, { secrets: 'secrets.yaml', source: 'a test' });
  return [draft.values, ...draft.nodes.map(({ name, values }) => ({ name, ...values }))];
}

const config = (type: string, talos: string, network: string, endpoint = '10.0.4.100'): string => `machine:
  type: ${type}
  network: ${network}
  install: { image: "ghcr.io/siderolabs/installer:${talos}" }
  kubelet: { image: "ghcr.io/siderolabs/kubelet:v1.34.1" }
cluster: { clusterName: lab, controlPlane: { endpoint: "https://${endpoint}:6443" } }
`;

test('a machine keeps its Talos version if it differs from the first control plane’s', () => {
  const [cluster, plane, worker] = valuesOf(config('controlplane', 'v1.12.1', '{}'), config('worker', 'v1.11.6', '{}'));

  expect([cluster?.['talos'], plane?.['talos'], worker?.['talos']]).toEqual(['v1.12.1', undefined, 'v1.11.6']);
  expect(worker?.['kubernetes']).toBeUndefined();
});

test('an endpoint at the control planes’ VIP is not imported as an external load balancer', () => {
  const eth0 = (ip: string, vip: string): string =>
    `{ interfaces: [{ interface: eth0, addresses: [${ip}/24]${vip} }] }`;
  const vip = ', vip: { ip: 10.0.4.100 }';
  const [with_] = valuesOf(config('controlplane', 'v1.12.1', eth0('10.0.4.101', vip)));
  const [without] = valuesOf(config('controlplane', 'v1.12.1', eth0('10.0.4.101', '')));

  expect(with_).toMatchObject({ endpoint: 'https://10.0.4.100:6443', network: { vip: '10.0.4.100' } });
  expect(without?.['endpoint']).toMatchObject({ outside: expect.any(String) });
});

test('an endpoint that is only a string prefix of a node’s address is imported as external', () => {
  const network = '{ interfaces: [{ interface: eth0, addresses: [10.0.4.101/24] }] }';

  expect(valuesOf(config('controlplane', 'v1.12.1', network, '10.0.4.10'))[0]?.['endpoint']).toMatchObject({
    url: 'https://10.0.4.10:6443',
    outside: expect.any(String),
  });
});

test('an address on a storage network is not mistaken for the node’s address', () => {
  const storage = '{ interface: eth1, addresses: [10.9.0.5/24] }';
  const own = '{ interface: eth0, addresses: [10.0.4.101/24], routes: [{ network: 0.0.0.0/0, gateway: 10.0.4.1 }] }';
  const resource = (network: string): string =>
    `node: 10.0.4.101\nmetadata: { type: MachineConfigs.config.talos.dev }\nspec: |\n${config('controlplane', 'v1.12.1', network).replaceAll(/^/gm, '  ')}\n`;

  expect(valuesOf(config('controlplane', 'v1.12.1', `{ interfaces: [${storage}, ${own}] }`))[1]).toMatchObject({
    address: '10.0.4.101',
    link: 'eth0',
  });
  expect(valuesOf(resource(`{ interfaces: [${storage}, { interface: eth0, dhcp: true }] }`))[1]).toMatchObject({
    address: { reserved: '10.0.4.101' },
  });
});
