import { describe, expect, test } from 'vitest';
import { differencesOf, importProject, projectNames } from '../../../../test/support/talhelper-import.ts';

const conflictsIn = ({ findings }: Awaited<ReturnType<typeof importProject>>) =>
  findings.filter(({ rule }) => rule === 'overridden-by-patch').map(({ message }) => message);

describe.each(['v1.13.9', 'v1.14.1'])('on Talos %s', (talos) => {
  const SELECTOR = 'installDiskSelector: { model: A }';

  test.each([
    ['', 'installDisk: /dev/sda', 'machine: { install: { disk: /dev/sdb } }'],
    ['', 'installDisk: /dev/sda', 'machine: { install: { diskSelector: { serial: B } } }'],
    ['', SELECTOR, 'machine: { install: { diskSelector: { model: B } } }'],
    ['', `installDisk: /dev/sda, ${SELECTOR}`, 'machine: { sysctls: { a.b: c } }'],
    ['', `${SELECTOR}, nodeLabels: { rack: a, row: c }`, 'machine: { nodeLabels: { rack: b } }'],
    ['domain: a.test', SELECTOR, 'cluster: { network: { dnsDomain: b.test } }'],
    ['clusterPodNets: [10.8.0.0/16]', SELECTOR, 'cluster: { network: { podSubnets: [10.9.0.0/16] } }'],
    ['allowSchedulingOnControlPlanes: true', SELECTOR, 'cluster: { allowSchedulingOnControlPlanes: false }'],
    [
      'cniConfig: { name: none }',
      SELECTOR,
      'cluster: { network: { cni: { name: custom, urls: [https://a.test/cni.yaml] } } }',
    ],
  ])('%s %s beside the patch %s gives the same config and no conflict', async (top, node, patch) => {
    const talconfig = `clusterName: lab
talosVersion: ${talos}
kubernetesVersion: v1.35.0
endpoint: https://10.0.4.11:6443
${top}
nodes:
  - { hostname: cp, ipAddress: 10.0.4.11, controlPlane: true, ${node} }
patches:
  - "${patch}"
`;

    const imported = await importProject('minimal', { 'talconfig.yaml': talconfig });

    expect(conflictsIn(imported)).toEqual([]);
    expect(differencesOf(imported).filter(({ reason }) => reason?.startsWith('not explained'))).toEqual([]);
  });
});

test.each(projectNames())('no key of the project %s is overruled', async (name) => {
  expect(conflictsIn(await importProject(name))).toEqual([]);
});
