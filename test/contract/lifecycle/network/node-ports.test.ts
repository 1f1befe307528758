/** A plan that closes a port names the NodePorts that it cuts. */
import { expect, test } from 'vitest';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { FILE as SMALL } from '../../../support/edited-cluster.ts';

const FILE = fileOf({ controlPlanes: 1, workers: 1 });
const BLOCK = { apiVersion: 'v1alpha1', kind: 'NetworkDefaultActionConfig', ingress: 'block' };
const rule = (protocol: string, ports: readonly (number | string)[], subnet: string) => ({
  apiVersion: 'v1alpha1',
  kind: 'NetworkRuleConfig',
  name: `${protocol}-${ports[0]}`,
  portSelector: { ports, protocol },
  ingress: [{ subnet }],
});
const BASE = [BLOCK, rule('tcp', ['1-29999', '50000-50001'], '0.0.0.0/0'), rule('udp', ['1-29999'], '0.0.0.0/0')];

test('names each NodePort that loses clients, and no other', async () => {
  const before = await operatorWorld(FILE);
  await before.apply();
  const ports = [
    { name: 'web', port: 80, nodePort: 30_808 },
    { name: 'dns', port: 53, nodePort: 30_053, protocol: 'UDP' },
  ];
  const metadata = { name: 'site', namespace: 'default' };
  before.put('/api/v1/namespaces/default/services/site', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: { type: 'NodePort', ports },
  });
  const cut = async (...patches: readonly object[]) => {
    const { plan } = await (
      await operatorWorld(`${FILE}patches: ${JSON.stringify(patches)}\n`, { inside: before })
    ).plan();
    return plan.findings.flatMap(({ rule: id, message }) =>
      id === 'node-port-closed' ? (message.match(/\d+\/\w+ of default\/site/g) ?? []) : [],
    );
  };

  expect(await cut(...BASE)).toEqual(['30808/tcp of default/site', '30053/udp of default/site']);
  expect(await cut(...BASE, rule('tcp', ['30000-32767'], '0.0.0.0/0'))).toEqual(['30053/udp of default/site']);
  expect(await cut(rule('tcp', [30_808], '10.0.4.0/24'))).toEqual(['30808/tcp of default/site']);
  expect(await cut(rule('tcp', [9100], '10.0.4.0/24'))).toEqual([]);
});

test('says that the firewall closes no NodePort that Cilium serves', async () => {
  const text = SMALL.replace('network: {', 'network: { kubeProxy: false, cni: { cilium: {} },');
  const before = await operatorWorld(text);
  await before.apply();
  before.put('/api/v1/namespaces/default/services/site', {
    metadata: { name: 'site', namespace: 'default' },
    spec: { type: 'NodePort', ports: [{ port: 80, nodePort: 30_808 }] },
  });

  const { plan } = await (await operatorWorld(`${text}patches: ${JSON.stringify(BASE)}\n`, { inside: before })).plan();

  expect(plan.findings.filter(({ rule: id }) => id.startsWith('node-port'))).toMatchObject([
    { rule: 'node-port-stays-open', message: expect.stringContaining('30808/tcp of default/site') },
  ]);
});
