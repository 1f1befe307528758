import { describe, expect, test } from 'vitest';
import { SOUND, load, places, spoiled } from '../../../test/support/cluster-file.ts';
import type { Finding } from '../finding.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';

describe('endpoint and VIP', () => {
  test('an endpoint port other than the API server’s is an error, unless a patch sets that port or the endpoint is external', async () => {
    const wrong: Edit = ['https://10.0.4.100:6443', 'https://10.0.4.100:443'];
    const moved = '\npatches: [{ cluster: { controlPlane: { localAPIServerPort: 443 } } }]\n';
    const outside: Edit = ['https://10.0.4.100:6443', '{ url: "https://10.0.4.9:443", outside: haproxy }'];

    expect(places(await lint(wrong))).toEqual(['error endpoint-port 3:11']);
    expect((await load(spoiled(wrong) + moved)).findings).toEqual([]);
    expect(await lint(outside)).toEqual([]);
  });

  test('a patch that overrides the cluster file’s endpoint is a warning', async () => {
    const patch = (url: string): string => `patches:\n  - cluster: { controlPlane: { endpoint: "${url}" } }\n`;

    expect(await lintWith(patch('https://10.0.4.101:6443'))).toMatchObject([
      { severity: 'warning', rule: 'endpoint-differs', where: { line: 16 } },
    ]);
    expect(await lintWith(patch('https://10.0.4.100:6443/'))).toEqual([]);
  });

  test('a wrong scheme gives a single finding that suggests the correct URL', async () => {
    expect(await lint(['https://10.0.4.100:6443', 'http://10.0.4.100:6443'])).toMatchObject([
      { rule: 'endpoint-form', hint: 'Write https://10.0.4.100:6443' },
    ]);
  });

  test('an endpoint that no node or VIP serves is a warning, unless it is marked `outside`', async () => {
    const nobody = await lint(['https://10.0.4.100:6443', 'https://10.0.4.99:6443']);
    expect(places(nobody)).toEqual(['warning endpoint-host-unknown 3:11']);
    expect(nobody[0]?.hint).toContain('network.vip: 10.0.4.99');

    expect(await lint(['https://10.0.4.100:6443', '{ url: "https://10.0.4.99:6443", outside: haproxy }'])).toEqual([]);
    expect(await lint(['https://10.0.4.100:6443', 'https://10.0.4.102:6443'])).toEqual([]);
    expect(places(await lint(['https://10.0.4.100:6443', 'https://10.0.4.111:6443']))[0]).toBe(
      'error endpoint-host-unknown 3:11',
    );
  });

  test.each([
    ['a document', '{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.99, link: primary }'],
    [
      'an interface',
      'machine: { network: { interfaces: [{ deviceSelector: { physical: true }, vip: { ip: 10.0.4.99 } }] } }',
    ],
  ])('the endpoint may be the VIP of %s in a patch', async (_, patch) => {
    const other: Edit = ['https://10.0.4.100:6443', 'https://10.0.4.99:6443'];
    const withoutVip: Edit = ['  vip: 10.0.4.100\n', ''];

    expect((await load(`${spoiled(other, withoutVip)}patches:\n  - ${patch}\n`)).findings.filter(isOfEndpoint)).toEqual(
      [],
    );
    expect(rules(await lint(other, withoutVip))).toEqual(['warning endpoint-host-unknown']);
  });

  test.each([
    '{ apiVersion: v1alpha1, kind: Layer2VIPConfig, name: 10.0.4.99, link: tailscale0 }',
    'machine: { network: { interfaces: [{ interface: tailscale0, vip: { ip: 10.0.4.99 } }] } }',
  ])('a VIP that is announced by ARP is refused on a tailnet: %s', async (patch) => {
    const { findings } = await load(`${SOUND}patches:\n  - ${patch}\n`);
    expect(findings).toContainEqual(
      expect.objectContaining({ severity: 'error', rule: 'vip-without-layer-2', node: 'cp-1' }),
    );
  });

  test('a VIP without control planes is an error', async () => {
    const only = SOUND.replaceAll('role: controlplane', 'role: worker');

    expect(rules((await load(only)).findings)).toEqual(
      expect.arrayContaining(['error no-control-plane', 'error vip-without-control-planes']),
    );
  });

  test('an endpoint that is reachable only on a tailnet is a warning', async () => {
    expect(
      rules(
        await lint(['https://10.0.4.100:6443', '{ url: "https://nuc.example.ts.net:6443", outside: haproxy on nuc }']),
      ),
    ).toEqual(['warning endpoint-on-tailnet']);
  });

  test('an even number of control planes is a warning', async () => {
    expect(places(await lint(['cp-3: { role: controlplane', 'cp-3: { role: worker']))).toEqual([
      'warning even-control-planes 10:1',
    ]);
  });
});

function isOfEndpoint({ rule }: Finding): boolean {
  return rule.startsWith('endpoint');
}
