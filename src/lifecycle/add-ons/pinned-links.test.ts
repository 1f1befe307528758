import { expect, test } from 'vitest';
import { loadSound, spoiled } from '../../../test/support/cluster-file.ts';
import type { StepContext } from '../core/step/step-context.ts';
import { missingLinks } from './pinned-links.ts';

test.each([
  ['eth.*', 'lists eth.*, and cp-1 has enp1s0'],
  ['enp.*', undefined],
  ['(?i)ENP', undefined],
])("Calico's interface pattern %s is checked against the node's links", async (name, expected) => {
  const cni = '{ calico: { version: v3.32.1 } }';
  const cluster = await loadSound(spoiled(['  vip:', `  cni: ${cni}\n  vip:`]));
  const link = { metadata: { id: 'enp1s0' }, spec: { type: 'ether', kind: '' } };
  const session = { listResources: async () => [link] };
  const reach = { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) };

  const missing = await missingLinks({
    cluster,
    reach: reach as unknown as StepContext['reach'],
    signal: new AbortController().signal,
    values: { calicoNetwork: { nodeAddressAutodetectionV4: { interface: name } } },
  });

  expect(missing).toEqual(expected === undefined ? undefined : expect.stringContaining(expected));
});

test.each([
  ['container', 'eth0', undefined],
  ['container', 'lxc+', '`devices` lists lxc+, and cp-1 has eth0'],
  ['metal', 'eth0', '`devices` lists eth0, and cp-1 has no link'],
] as const)("on the platform %s, Cilium's device %s is checked against veth links", async (platform, devices, text) => {
  const sound = await loadSound(spoiled(['  vip:', '  cni: cilium\n  vip:']));
  const links = ['eth0', 'lxc1a'].map((id) => ({ metadata: { id }, spec: { type: 'ether', kind: 'veth' } }));
  const session = { listResources: async () => links };
  const reach = { reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }) };

  const missing = await missingLinks({
    cluster: { ...sound, nodes: sound.nodes.map((node) => ({ ...node, platform })) },
    reach: reach as unknown as StepContext['reach'],
    signal: new AbortController().signal,
    values: { devices },
  });

  expect(missing).toBe(text);
});
