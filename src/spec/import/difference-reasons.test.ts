/** Differences that an import ignores are ignored in later plans too: a wrong reason would hide a change. */
import { describe, expect, it } from 'vitest';
import { configDifferences, type NamedDocument } from './differences.ts';

const legacy = (value: object): readonly NamedDocument[] => [{ value: { ...value } }];
const worker = (machine: object): readonly NamedDocument[] =>
  legacy({ machine: { type: 'worker', ...machine }, cluster: { network: { dnsDomain: 'a' } } });

function judged(was: readonly NamedDocument[], is: readonly NamedDocument[]): readonly boolean[] {
  return configDifferences('cp-1', was, is).map(({ isSameMeaning }) => isSameMeaning);
}

const endpoint = (url: string): object => ({ cluster: { controlPlane: { endpoint: url } } });
const cni = (name: string): object => ({ cluster: { network: { dnsDomain: 'a', cni: { name } } } });
const taints = [{ key: 'gpu', value: 'a', effect: 'NoSchedule' }];
const link = { kind: 'LinkConfig', name: 'eth0', value: { name: 'eth0', up: true } };
const dhcp = { kind: 'DHCPv4Config', name: 'eth1', value: { name: 'eth1' } };

describe('differences that keep the meaning', () => {
  it.each([
    ['a number where Talos reads a text', worker({ sysctls: { a: 1 } }), worker({ sysctls: { a: '1' } })],
    [
      'taints of a worker',
      worker({ nodeTaints: { gpu: 'a:NoSchedule' }, kubelet: { image: 'k' } }),
      worker({ kubelet: { image: 'k', extraConfig: { registerWithTaints: taints } } }),
    ],
    ['a CNI, which workers do not install', legacy({ ...cni('none'), machine: { type: 'worker' } }), worker({})],
    ['a link that only comes up, where DHCP is chosen by hand', [dhcp], [dhcp, link]],
    [
      'an address without a prefix',
      worker({ network: { interfaces: [{ interface: 'a', addresses: ['10.0.0.1'] }] } }),
      worker({ network: { interfaces: [{ interface: 'a', addresses: ['10.0.0.1/32'] }] } }),
    ],
  ])('%s', (_, was, is) => {
    expect(judged(was, is)).not.toEqual([]);
    expect(judged(was, is)).not.toContain(false);
  });
});

describe('differences that change the meaning', () => {
  it.each([
    [
      'a different spelling of the endpoint, which is the token issuer',
      legacy(endpoint('https://a.lan')),
      legacy(endpoint('https://a.lan:443')),
    ],
    ['an endpoint without a port, and 6443', legacy(endpoint('https://a.lan')), legacy(endpoint('https://a.lan:6443'))],
    [
      'a number in config that the kubelet parses itself',
      worker({ kubelet: { extraConfig: { maxPods: 110 } } }),
      worker({ kubelet: { extraConfig: { maxPods: '110' } } }),
    ],
    [
      'other taints',
      worker({ nodeTaints: { gpu: 'b:NoSchedule' } }),
      worker({ kubelet: { image: 'k', extraConfig: { registerWithTaints: taints } } }),
    ],
    [
      'another CNI on a control plane',
      legacy({ ...cni('none'), machine: { type: 'controlplane' } }),
      legacy({ machine: { type: 'controlplane' } }),
    ],
    ['the first document of a link, which switches default DHCP off', [], [link]],
    [
      'name servers in another order',
      worker({ network: { nameservers: ['10.0.0.1', '10.0.0.2'] } }),
      worker({ network: { nameservers: ['10.0.0.2', '10.0.0.1'] } }),
    ],
    [
      'ranges in another order: the first one is the family of the cluster',
      legacy({ cluster: { network: { podSubnets: ['fd00::/56', '10.0.0.0/16'] } } }),
      legacy({ cluster: { network: { podSubnets: ['10.0.0.0/16', 'fd00::/56'] } } }),
    ],
    ['arguments for a machine that boots with GRUB', worker({}), worker({ install: { extraKernelArgs: ['quiet'] } })],
  ])('%s', (_, was, is) => {
    expect(judged(was, is)).toContain(false);
  });
});
