import { describe, expect, it } from 'vitest';
import { makeMachine } from '../../../test/contract/sim/sim-support.ts';
import { readConfig } from './config.ts';
import { networkOf, type EffectiveNetwork } from './network.ts';
import { newMachine } from './state.ts';

const MACHINE = newMachine(
  makeMachine(1, {
    links: [
      { name: 'eno1', mac: '00:23:24:00:00:01', driver: 'e1000e' },
      { name: 'eno2', mac: '00:23:24:00:00:02', driver: 'mlx5_core' },
    ],
    addresses: [
      { kind: 'dhcp', link: 'eno1', ip: '10.0.4.150', prefix: 24, gateway: '10.0.4.1' },
      { kind: 'dhcp', link: 'eno2', ip: '10.0.9.150', prefix: 24 },
    ],
  }),
  'seed',
);

function networkFor(config: string): EffectiveNetwork {
  return networkOf(MACHINE, readConfig(config).network, 'seed');
}

function addresses(network: EffectiveNetwork): readonly string[] {
  return network.addresses.map((address) => `${address.link} ${address.ip}/${address.prefix}`);
}

describe("a machine's effective network", () => {
  it('without a config, every link uses its DHCP lease', () => {
    expect(addresses(networkOf(MACHINE, undefined, 'seed'))).toEqual(['eno1 10.0.4.150/24', 'eno2 10.0.9.150/24']);
  });

  it('a v1alpha1 interface disables DHCP on its own link, but not on other links', () => {
    const network = networkFor(
      'machine:\n  network:\n    interfaces:\n      - deviceSelector: {hardwareAddr: "00:23:24:00:00:01"}\n        addresses: [10.0.4.101/24]\n',
    );

    expect(addresses(network)).toEqual(['eno1 10.0.4.101/24', 'eno2 10.0.9.150/24']);
  });

  it('a single link document disables default DHCP on all links', () => {
    const network = networkFor(
      'machine: {type: worker}\n---\napiVersion: v1alpha1\nkind: LinkConfig\nname: eno1\naddresses: [{address: 10.0.4.101/24}]\n',
    );

    expect(addresses(network)).toEqual(['eno1 10.0.4.101/24']);
  });

  it('a DHCP document re-enables DHCP on its link', () => {
    const network = networkFor(
      'machine: {type: worker}\n---\napiVersion: v1alpha1\nkind: LinkConfig\nname: eno1\naddresses: [{address: 10.0.4.101/24}]\n---\napiVersion: v1alpha1\nkind: DHCPv4Config\nname: eno2\n',
    );

    expect(addresses(network)).toEqual(['eno1 10.0.4.101/24', 'eno2 10.0.9.150/24']);
  });

  it('a link alias selects its link by MAC address', () => {
    const network = networkFor(
      'machine: {type: worker}\n---\napiVersion: v1alpha1\nkind: LinkAliasConfig\nname: net0\nselector:\n  match: mac(link.permanent_addr) == "00:23:24:00:00:02"\n---\napiVersion: v1alpha1\nkind: LinkConfig\nname: net0\naddresses: [{address: 10.0.9.5/24}]\n',
    );

    expect(addresses(network)).toEqual(['eno2 10.0.9.5/24']);
  });

  it("the hostname comes from the config, else from the machine's identity if stableHostname is set, else from its address", () => {
    expect(networkFor('machine: {network: {hostname: a.example}}').hostname).toBe('a');
    expect(networkFor('machine: {features: {stableHostname: true}}').hostname).toMatch(
      /^talos-[0-9a-z]{3}-[0-9a-z]{3}$/,
    );
    expect(networkFor('machine: {type: worker}').hostname).toBe('talos-10-0-4-150');
  });
});
