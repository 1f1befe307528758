import { describe, expect, it, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { hostsOf, isScannable, scanSubnet, nearRanges, searchRanges } from './subnet-scan.ts';

describe('scanSubnet', () => {
  test('probes each host once, and returns the hosts with an open port in address order', async () => {
    const asked: string[] = [];
    const probe = {
      look: async (host: string) => {
        asked.push(host);
        return host.endsWith('.7') || host.endsWith('.250') ? ('open' as const) : ('refused' as const);
      },
    };

    const found = await scanSubnet(probe, '10.0.4.0/24', 50_000, new AbortController().signal);

    expect(found).toEqual(['10.0.4.7', '10.0.4.250']);
    expect(new Set(asked).size).toBe(254);
    expect(asked).toHaveLength(254);
  });

  test('stops when its signal aborts', async () => {
    const stop = new AbortController();
    const probe = {
      look: async () => {
        stop.abort(new Error('stopped'));
        return 'refused' as const;
      },
    };

    await expect(scanSubnet(probe, '10.0.4.0/29', 50_000, stop.signal)).rejects.toThrow('stopped');
  });

  test.each([
    ['10.0.4.8/30', ['10.0.4.9', '10.0.4.10']],
    ['10.0.4.8/31', ['10.0.4.8', '10.0.4.9']],
    ['10.0.4.8/32', ['10.0.4.8']],
    ['10.0.4.200/30', ['10.0.4.201', '10.0.4.202']],
  ])('lists the hosts of %s', (subnet, hosts) => {
    expect(hostsOf(subnet)).toEqual(hosts);
  });

  test('a large network is refused, not searched for minutes', () => {
    expect(isScannable('10.0.0.0/22')).toBe(true);
    expect(isScannable('10.0.0.0/21')).toBe(false);
    expect(isScannable('fd00::/120')).toBe(false);
    expect(() => hostsOf('10.0.0.0/8')).toThrow('too large');
  });

  test.each(['10.0.4.0/33', '10.0.4', 'fd00::/120', 'nonsense'])('%s is not a scannable network', (text) => {
    expect(() => hostsOf(text)).toThrow(`${text} is not an IPv4 network`);
  });
});

describe('where to search', () => {
  it.each([
    ['10.0.4.0/24', ['10.0.4.101'], ['10.0.4.0/24'], 1],
    ['10.0.0.0/17', ['10.0.4.101', '10.0.41.1'], ['10.0.4.0/22', '10.0.40.0/22', '10.0.8.0/22', '10.0.0.0/22'], 32],
    ['10.2.0.0/16', ['192.0.2.1', '10.2.1.1'], ['10.2.0.0/22', '10.2.4.0/22'], 64],
    ['10.0.0.0/8', [], [], 0],
    ['10.0.0.0/8', ['10.0.4.101'], ['10.0.4.0/22'], 64],
    ['fd00::/64', [], [], 0],
    [undefined, ['10.0.4.101'], [], 0],
  ])('the search of %s with known addresses %j starts with %j', (subnet, known, first, count) => {
    const ranges = searchRanges(subnet, known);

    expect(ranges.slice(0, first.length)).toEqual(first);
    expect(new Set(ranges).size).toBe(count);
  });

  it('in a /16 whose nodes all use DHCP, a run searches near the gateway and the VIP', () => {
    const small = smallCluster({ controlPlanes: 1, workers: 0 });
    const nodes = small.nodes.map((node) => ({ ...node, address: { kind: 'dhcp' } as const }));
    const network = { ...small.network, subnet: '10.2.0.0/16', gateway: '10.2.0.1', vip: '10.2.9.1' };

    expect(nearRanges({ ...small, nodes, network })).toEqual(['10.2.8.0/22', '10.2.0.0/22']);
  });
});
