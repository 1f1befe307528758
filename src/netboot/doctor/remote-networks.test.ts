import { expect, it } from 'vitest';
import { loadSound } from '../../../test/support/cluster-file.ts';
import { remoteNetworks } from './remote-networks.ts';

const FILE = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: nvme } }
  w-1: { role: worker, address: dhcp, mac: "00:23:24:00:00:02", install: { disk: nvme } }
  w-2: { role: worker, address: { reserved: 10.0.4.112 }, mac: "00:23:24:00:00:03", install: { disk: nvme } }
  far: { role: worker, address: 10.0.9.21/24, gateway: 10.0.9.1, mac: "00:23:24:00:00:04", install: { disk: nvme } }
`;
const NEAR = { network: '10.0.4.0/24', nodes: ['cp-1', 'w-1', 'w-2'] };
const FAR = { network: '10.0.9.0/24', nodes: ['far'] };

it.each([
  ['10.0.4.2/24', [FAR]],
  ['10.0.4.130/25', [FAR]],
  ['10.0.112.2/9', []],
  ['192.168.1.2/24', [NEAR, FAR]],
])('a server at %s lists the nodes outside its network', async (cidr, remote) => {
  expect(remoteNetworks(await loadSound(FILE), { address: cidr.split('/')[0] ?? '', cidr })).toEqual(remote);
});
