import { expect, test } from 'vitest';
import { loadSound, SOUND } from '../../test/support/cluster-file.ts';
import type { Manifest } from '../kubernetes/port.ts';
import { configuredDns } from '../render/configured.ts';
import { servesClusterDns } from './dns-service.ts';

const service = (spec: object, port = 53): Manifest => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'any' },
  spec: { ports: [{ port }], ...spec },
});
const server: Manifest = { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'node-local-dns' } };
const kubelet = (keys: string): string => `{ machine: { kubelet: { ${keys} } } }`;
const OTHER = kubelet('clusterDNS: [10.96.0.53]');

test.each<[string, string, Manifest, boolean]>([
  ['a Service at the default address', '', service({ clusterIP: '10.96.0.10' }), true],
  ['a Service with a list of addresses', '', service({ clusterIPs: ['10.96.0.10'] }), true],
  ['a Service at another address', '', service({ clusterIP: '10.96.0.53' }), false],
  ['a Service without a fixed address', '', service({}), false],
  ['a Service with another port', '', service({ clusterIP: '10.96.0.10' }, 80), false],
  ['a server without a Service', '', server, false],
  ['a Service at `clusterDNS`', OTHER, service({ clusterIP: '10.96.0.53' }), true],
  ['a Service that `clusterDNS` has left', OTHER, service({ clusterIP: '10.96.0.10' }), false],
  [
    "a Service at the address of the kubelet's own config",
    kubelet('clusterDNS: [10.96.0.9], extraConfig: { clusterDNS: [10.96.0.53] }'),
    service({ clusterIP: '10.96.0.53' }),
    true,
  ],
  [
    "a Service at the address of the kubelet's argument",
    kubelet('extraArgs: { cluster-dns: "10.96.0.9,10.96.0.53" }'),
    service({ clusterIP: '10.96.0.53' }),
    true,
  ],
  ['a node-local cache', kubelet('clusterDNS: [169.254.20.10]'), server, true],
])("whether %s is the cluster's DNS", async (_, patch, object, expected) => {
  const dns = configuredDns(await loadSound(`${SOUND}\npatches: [${patch}]\n`));

  expect(servesClusterDns([object], dns)).toBe(expected);
  expect(dns.isOfTalos).toBe(patch === '');
});
