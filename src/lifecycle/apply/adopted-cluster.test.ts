/** The first plan for a running cluster that was built by hand or by another tool must not reboot a node or remove a setting. */
import { expect, test } from 'vitest';
import { smallCluster } from '../../../test/support/small-cluster.ts';
import { smallImage, SmallWorld } from '../../../test/support/small-world.ts';
import { createVirtualClock } from '../../sim/virtual-clock.ts';
import { documentOf, encodeDocumentsFor } from '../../talos/documents-text.ts';
import { nodeWith } from '../../observe/observer/node-with-config.ts';
import { readConfig } from '../../observe/facts/config.ts';
import { read, type ConfigObservation } from '../../observe/facts/observation.ts';
import { createDigest } from '../../observe/machine-config/digest.ts';
import { planCluster } from './planner.ts';

const digest = createDigest('test');

const RUNNING = {
  type: 'controlplane',
  sysctls: { 'net.core.somaxconn': '1024', 'kernel.panic': '10' },
  kubelet: {
    extraArgs: { 'max-pods': '200' },
    extraMounts: [{ destination: '/var/mnt/x', type: 'bind', source: '/x' }],
  },
  certSANs: ['old.example'],
  files: [{ path: '/var/a', op: 'create', content: 'a', permissions: 0o644 }],
  udev: { rules: ['SUBSYSTEM=="drm", MODE="0660"'] },
  kernel: { modules: [{ name: 'zfs' }] },
};
const WANTED = {
  type: 'controlplane',
  sysctls: { 'net.core.somaxconn': '4096' },
  kubelet: { extraArgs: { v: '4' } },
  certSANs: ['new.example'],
  env: { A: 'b' },
};

async function compared(talos: string): Promise<ConfigObservation> {
  const textOf = (machine: typeof RUNNING | typeof WANTED): string =>
    encodeDocumentsFor([documentOf({ version: 'v1alpha1', machine })], talos);
  const config = await readConfig(
    nodeWith(textOf(RUNNING)),
    { wanted: { config: textOf(WANTED) }, digest, talos: async () => talos },
    {},
  );
  if (config === undefined) throw new Error('there is a config');

  return config;
}

test.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'])('Talos %s', async (talos) => {
  const cluster = smallCluster({ controlPlanes: 1 });
  const world = new SmallWorld(cluster, createVirtualClock());
  world.grow(smallImage('a', talos));
  const seen = await world.observe({ nodes: ['cp-1'], facts: [], kubernetes: true }, new AbortController().signal);
  const config = read(await compared(talos), 'test');
  const nodes = seen.nodes.map((node) => ({ ...node, facts: { ...node.facts, config } }));

  const { steps, differences } = planCluster({
    cluster,
    rendered: new Map([['cp-1', { config: '' }]]),
    observation: { ...seen, nodes },
    now: 0,
    digest,
  });

  expect(steps.map(({ id, impact }) => [id, impact])).toEqual([['change-config/cp-1', 'restart']]);
  expect(steps.flatMap((step) => step.args['changes'] ?? [])).toEqual([
    'machine.certSANs[0] = new.example',
    'machine.kubelet.extraArgs.v = 4',
    'machine.sysctls.net.core.somaxconn = 4096',
  ]);

  const left = differences.flatMap((one) => one.differences.map(({ change, path }) => `${change} ${path}`));
  expect(left.toSorted()).toEqual([
    'added machine.env.A',
    'removed machine.certSANs[0]',
    'removed machine.files[0]',
    'removed machine.kernel.modules[0]',
    'removed machine.kubelet.extraArgs.max-pods',
    'removed machine.kubelet.extraMounts[0]',
    'removed machine.sysctls.kernel.panic',
    'removed machine.udev.rules[0]',
  ]);
});
