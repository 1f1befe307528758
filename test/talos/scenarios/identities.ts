/** Which node starts etcd, which nodes are the same, and whether a Node is still its machine's. */
import { expect } from 'vitest';
import { addressOf } from '../cluster/site.ts';
import { at, configMap, configMapPath, listAt, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { TALOSCONFIG, writeTalosconfig } from '../lab/without-file.ts';
import { backUp } from '../long-run/move.ts';

const CONTROL_PLANE_ROLE = 'node-role.kubernetes.io/control-plane';

export const sharedAddress: Scenario = {
  name: 'shared-address',
  title: "with a talosconfig alone, nodes that all have a Service's address are told apart",
  on: { controlPlanes: 3 },
  async run(lab) {
    const base = lab.file;
    const count = lab.nodes.length;

    // kube-proxy in IPVS mode puts every Service address on such a link of every node.
    const addresses = [{ address: '10.96.0.250/32' }];
    lab.edit((file) =>
      file.patches.push({ apiVersion: 'v1alpha1', kind: 'BridgeConfig', name: 'kube-ipvs0', addresses }),
    );
    await lab.ichor('apply --yes');

    for (const node of lab.nodes) {
      const statuses = await lab.witness.resources(node, 'network', 'AddressStatuses.net.talos.dev');
      expect(JSON.stringify(statuses), node).toContain('10.96.0.250/32');
    }

    await writeTalosconfig(lab);
    const status = await lab.ichor(`status --talosconfig ${TALOSCONFIG}`);
    const doctor = await lab.ichor(`doctor --talosconfig ${TALOSCONFIG}`);
    const imported = await lab.ichor(`import cluster --talosconfig ${TALOSCONFIG} --to shared/cluster.yaml --own-key`);

    expect(status.text).toContain(`healthy, ${count} of ${count} nodes ready`);
    expect(doctor.text).not.toContain('ichor remove');
    expect(imported.text).toContain(`Read ${count} nodes`);

    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

export const otherRole: Scenario = {
  name: 'other-role',
  title: 'a control plane that returns as a worker gets a new Node, and so it does when it returns as a control plane',
  on: { controlPlanes: 3 },
  run: (lab) => changeRoleAndBack(lab, 'cp-2'),
};

export const restoreAtEndpoint: Scenario = {
  name: 'restore-at-endpoint',
  title: 'a bring-up and a restore onto blank machines start etcd on the last control plane, which is the endpoint',
  on: { isBlank: true, controlPlanes: 3, workers: 1 },
  makesFaults: true,
  rearranges: true,
  run: bringUpAndRestoreAtLast,
};

export async function changeRoleAndBack(lab: Lab, node: string): Promise<void> {
  await returnAs(lab, node, 'worker');
  await lab.application.check();

  await returnAs(lab, node, 'controlplane');
}

async function returnAs(lab: Lab, node: string, role: 'worker' | 'controlplane'): Promise<void> {
  const before = await nodeObject(lab, node);
  await lab.ichor(`reset ${node} --yes --confirm erase:${node}`);
  lab.edit((file) => Object.assign(file.nodes[node] ?? {}, { role }));

  await lab.ichor('apply --yes');

  const after = await nodeObject(lab, node);
  expect(at(after, 'metadata', 'uid')).not.toBe(at(before, 'metadata', 'uid'));
  expect(at(after, 'spec', 'unschedulable')).not.toBe(true);
  expect(at(after, 'metadata', 'labels', CONTROL_PLANE_ROLE) !== undefined).toBe(role === 'controlplane');
  if (role === 'worker') expect(JSON.stringify(listAt(after, 'spec', 'taints'))).not.toContain(CONTROL_PLANE_ROLE);
}

/** Starts on blank machines. The lab has no discovery service, so its nodes find etcd only at the endpoint. */
export async function bringUpAndRestoreAtLast(lab: Lab): Promise<void> {
  const last = Object.keys(lab.file.nodes).findLast((node) => lab.controlPlanes.includes(node)) ?? '';
  lab.edit((file) => (file['endpoint'] = `https://${addressOf(last)}:6443`));
  expect((await lab.ichor('apply --yes')).text).toContain(`bootstrap etcd on ${last}`);

  await lab.renewCredentials();
  await lab.application.check();
  await lab.witness.put(configMapPath('in-backup'), configMap('in-backup'));
  const location = await backUp(lab);
  await lab.witness.put(configMapPath('after-backup'), configMap('after-backup'));

  for (const node of lab.controlPlanes) await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
  await Promise.all(lab.controlPlanes.map((node) => lab.machines.start(node)));
  const { events } = await lab.ichor(`restore ${location} --yes`);

  const indexOf = (kind: string, step: string): number =>
    events.findIndex((event) => event.kind === kind && event.step?.startsWith(step));
  expect(indexOf('step-done', `recover-etcd/${last}`)).toBeGreaterThan(0);

  const answered = events.findLastIndex(({ step }) => step === 'await-endpoint');
  expect(events[answered]).toMatchObject({ evidence: `the API server of ${last} is ready` });
  expect(indexOf('step-started', 'reboot-watchers/w-')).toBeGreaterThan(answered);

  expect(await lab.witness.get(configMapPath('in-backup'))).toBeDefined();
  expect(await lab.witness.get(configMapPath('after-backup'))).toBeUndefined();
}
