/** The moves in which machines lose their power or their disks. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { deleteNode } from '../lab/advice.ts';
import { at, configMap, configMapPath, expectHealthy, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import { bringUpAndRestoreAtLast, changeRoleAndBack } from '../scenarios/identities.ts';
import { backUp, editNode, killAndRepeat, patchNode, type Move } from './move.ts';
import { dirname, join } from 'node:path';
import { readdirSync, rmSync } from 'node:fs';

const APPLY = 'apply --yes';

export const LOSSES: Readonly<Record<string, Move>> = {
  'a power cut of one node': (lab, node) => powerCut(lab, [node]),
  'a power cut of the majority': (lab, node) =>
    powerCut(
      lab,
      lab.nodes.filter((other) => other !== node),
    ),
  'a power cut of all': (lab) => powerCut(lab, lab.nodes),
  async 'a power cut in the middle of a change'(lab, node) {
    patchNode(lab, node, { machine: { kubelet: { extraArgs: { 'event-qps': '20' } } } });
    const run = lab.start(APPLY);
    await run.says(/step-progress: accepted/);
    await lab.machines.erase(node, []);
    await lab.machines.start(node);
    expect(await run.ended).toMatchObject({ code: 0 });
  },
  async 'a shutdown of one node, and an edit before it is back'(lab, node) {
    await lab.ichor(`shutdown ${node} --yes --confirm stop:${node}`);
    editNode(lab, node, { annotations: { 'example.org/fan': 'new' } });
    await lab.machines.start(node);
    await lab.ichor(APPLY);
  },
  async 'shutdown --all, and the cold start'(lab) {
    await lab.ichor('shutdown --all --yes');
    await startAndRecover(lab, lab.nodes);
  },
  async 'a dead machine is replaced'(lab, node) {
    await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
    await lab.machines.start(node);
    await lab.ichor(APPLY);
  },
  async 'a control plane is removed, and joins again'(lab, node) {
    await lab.ichor(`remove ${node} --yes --confirm erase:${node} --edit`);
    await lab.application.check();
    await lab.addNodes(node);
    await killAndRepeat(lab, APPLY, /step-progress: accepted/);
  },
  async 'a reset, and the next apply'(lab, node) {
    await lab.ichor(`reset ${node} --yes --confirm erase:${node}`);
    await lab.ichor(APPLY);
  },
  'a control plane returns as a worker, and as a control plane again': changeRoleAndBack,
  async 'a Node is deleted by hand'(lab, node) {
    lab.application.allow('outage');
    const cure = await deleteNode(lab, node);

    await cure(APPLY);
  },
  async 'a Kubernetes upgrade, killed, and a restore of the backup from before it'(lab, node) {
    const location = await backUp(lab);
    const version = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => (file.kubernetes = version));
    await killAndRepeat(lab, APPLY, /step-done: .*kube-apiserver/);
    await lab.application.check();
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));
    await lab.ichor(`restore ${location} --yes --confirm overwrite:etcd,${erasing(lab)}`);
    await lab.application.check();
    await lab.ichor(APPLY);
    expect(await lab.witness.get(configMapPath('too-late'))).toBeUndefined();
    expect(at(await nodeObject(lab, node), 'status', 'nodeInfo', 'kubeletVersion')).toBe(version);
  },
};

/** These end the cluster's history or its backups, so they follow the others, in this order. */
export const LAST: Readonly<Record<string, Move>> = {
  async 'a rebuild that keeps a worker and a Secret'(lab) {
    await backUp(lab);
    const metadata = { name: 'kept', namespace: 'default' };
    const path = '/api/v1/namespaces/default/secrets/kept';
    await lab.witness.put(path, { apiVersion: 'v1', kind: 'Secret', metadata, data: { key: 'a2VwdA==' } });
    await lab.addNodes('w-1');
    lab.edit((file) => Object.assign(file, { keep: { secrets: ['default/kept'] } }));
    await lab.ichor(APPLY);
    await lab.ichor(`rebuild --keep w-1 --yes --confirm destroy:${lab.file['name']},${erasing(lab)}`);
    expect(at(await lab.witness.get(path), 'data', 'key')).toBe('a2VwdA==');
  },
  async 'destroy, a new cluster whose endpoint is its last control plane, and its restore onto blank machines'(lab) {
    await destroy(lab);
    await bringUpAndRestoreAtLast(lab);
  },
  async 'destroy, and a new cluster of one node'(lab) {
    await destroy(lab);
    lab.edit((file) => {
      file['endpoint'] = `https://${SITE.vip}:6443`;
      file.nodes = { 'cp-1': file.nodes['cp-1'] ?? {} };
    });
    await lab.ichor(APPLY);
    await lab.renewCredentials();
  },
  async 'a new Secrets key, and the old one dropped'(lab) {
    const folder = dirname(await backUp(lab));
    const consents = '--yes --confirm interrupt:secrets-key,overwrite:secrets,reboot:cp-1';
    await lab.ichor(`rotate secrets-key ${consents}`);
    await lab.ichor(`rotate secrets-key --drop-old ${consents}`, 4);
    for (const name of readdirSync(folder)) if (name.includes('.tar')) rmSync(join(folder, name));
    await lab.ichor(`rotate secrets-key --drop-old ${consents},forget:key2`);
  },
};

async function destroy(lab: Lab): Promise<void> {
  await lab.ichor(`destroy --yes --confirm destroy:${lab.file['name']}/system-disks`);
}

function erasing({ controlPlanes }: Lab): string {
  return controlPlanes.map((node) => `erase:${node}`).join(',');
}

async function powerCut(lab: Lab, nodes: readonly string[]): Promise<void> {
  await Promise.all(nodes.map((node) => lab.machines.erase(node, [])));
  expect((await lab.start('status').ended).code, 'exit code of status').not.toBe(0);
  await startAndRecover(lab, nodes);
}

/** Without a command that changes anything. The witness checks the first "healthy". */
async function startAndRecover(lab: Lab, nodes: readonly string[]): Promise<void> {
  await Promise.all(nodes.map((node) => lab.machines.start(node)));
  await lab.eventually(() => expectHealthy(lab), 300_000);
  for (let tries = 0; (await lab.start('status').ended).code !== 0; tries += 1) {
    expect(tries, 'times that status was not healthy').toBeLessThan(30);
    await lab.wait(8_000);
  }
}
