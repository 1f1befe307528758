import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inCi } from '../../test/support/runs.ts';
import { load, loadSound } from '../../test/support/cluster-file.ts';
import { hasErrors } from './load.ts';
import { renderTemplate } from './template.ts';

test('the template loads, and its only findings are warnings about placeholders', async () => {
  const { cluster, findings } = await load(renderTemplate({ name: 'homelab', controlPlanes: 3, workers: 2 }));

  expect(cluster?.nodes.map(({ name, role }) => `${name} ${role}`)).toEqual([
    'cp-1 controlplane',
    'cp-2 controlplane',
    'cp-3 controlplane',
    'worker-1 worker',
    'worker-2 worker',
  ]);
  expect(new Set(findings.map(({ severity, rule }) => `${severity} ${rule}`))).toEqual(
    new Set(['warning placeholder-left']),
  );
  expect(findings).toHaveLength(10);
});

test('the template’s first line points editors to the schema', () => {
  expect(renderTemplate({ name: 'a', controlPlanes: 1, workers: 0 }).split('\n')[0]).toBe(
    '# yaml-language-server: $schema=./cluster.schema.json',
  );
});

test('a single-machine cluster gets no VIP, and runs workloads on its control plane', async () => {
  const cluster = await loadSound(renderTemplate({ name: 'one', controlPlanes: 1, workers: 0, subnet: '10.9.0.0/24' }));

  expect(cluster.network.vip).toBeUndefined();
  expect(cluster.endpoint.url).toBe('https://10.9.0.11:6443');
  expect(cluster.scheduleOnControlPlanes).toBe(true);
});

test('known machine details replace the placeholders, so there are no findings', async () => {
  const machine = (index: number) => ({
    name: `m${index}`,
    address: `10.0.4.${100 + index}`,
    mac: `00:23:24:00:00:0${index}`,
    diskSerial: `123${index}`,
  });
  const text = renderTemplate({
    name: 'known',
    controlPlanes: [machine(1), machine(2), machine(3)],
    workers: [machine(4)],
    subnet: '10.0.4.0/24',
    vip: '10.0.4.100',
    talos: '1.12.11',
  });
  const { cluster, findings } = await load(text);

  expect(findings.filter(({ rule }) => rule !== 'talos-known-bad')).toEqual([]);
  expect(cluster).toMatchObject({ talos: 'v1.12.11', kubernetes: 'v1.35.12', endpoint: { host: '10.0.4.100' } });
  expect(cluster?.nodes[3]).toMatchObject({ name: 'm4', install: { disk: { serial: '1234' } } });
});

test('a cluster without control planes, or with too small a subnet, is rejected', () => {
  expect(() => renderTemplate({ name: 'a', controlPlanes: 0, workers: 1 })).toThrow('needs a control plane');
  expect(() => renderTemplate({ name: 'a', controlPlanes: 3, workers: 0, subnet: '10.0.0.0/29' })).toThrow('no room');
});

test.each([
  ['1.13', 'v1.13.14', 'v1.36.8'],
  ['v1.11.5', 'v1.11.5', 'v1.34.13'],
  ['v1.15.0', 'v1.15.0', 'v1.38.0'],
])('Talos %s is written as %s, with the existing Kubernetes release %s', (asked, talos, kubernetes) => {
  const text = renderTemplate({ name: 'a', controlPlanes: 1, workers: 0, talos: asked });

  expect(text).toContain(`siderolabs/talos\ntalos: ${talos}\n`);
  expect(text).toContain(`siderolabs/kubelet\nkubernetes: ${kubernetes}\n`);
});

test('an unknown Talos version needs an explicit Kubernetes version, which is never guessed', () => {
  const options = { name: 'a', controlPlanes: 1, workers: 0, talos: 'v1.99.0' };

  expect(() => renderTemplate(options)).toThrow('no Kubernetes version is known for Talos v1.99.0');
  expect(renderTemplate({ ...options, kubernetes: 'v1.120.3' })).toContain('kubernetes: v1.120.3');
});

test('the template loads for any number of machines in any private subnet', async () => {
  const subnet = fc
    .tuple(fc.integer({ min: 0, max: 255 }), fc.integer({ min: 0, max: 255 }))
    .map(([a, b]) => `192.168.${a ^ b}.0/24`);
  await fc.assert(
    fc.property(
      subnet,
      fc.integer({ min: 1, max: 7 }),
      fc.integer({ min: 0, max: 40 }),
      async (net, controlPlanes, workers) => {
        const { findings } = await load(renderTemplate({ name: 'any', controlPlanes, workers, subnet: net }));
        return !hasErrors(findings);
      },
    ),
    { numRuns: inCi(25, 5) },
  );
});

test.each([
  ['flannel', 'v1.38.0'],
  ['cilium', 'v1.36.8'],
  ['calico', 'v1.36.8'],
] as const)('with %s, a new file gets the newest Kubernetes that it is tested with', (cni, kubernetes) => {
  expect(renderTemplate({ name: 'a', controlPlanes: 1, workers: 0, cni })).toContain(`\nkubernetes: ${kubernetes}\n`);
});
