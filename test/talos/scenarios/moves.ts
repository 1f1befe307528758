/** A home lab grows, gets other addresses and names, and moves house. Each scenario can take over the cluster of the one before. */
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { SITE } from '../cluster/site.ts';
import { at, configMap, configMapPath, configOf, listAt, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const THREE = { controlPlanes: 3, workers: 0 };

export const growToVip: Scenario = {
  name: 'grow-to-vip',
  title: 'one node grows to three with a VIP as the new endpoint, and running pods keep their tokens',
  on: { isBlank: true, controlPlanes: 1, workers: 0 },
  rearranges: true,
  async run(lab) {
    const withVip = lab.file;
    await bringUpAlone(lab);
    lab.edit((file) => (file['scheduling'] = true), withVip);
    await lab.addNodes('cp-2', 'cp-3');

    await lab.ichor('apply --yes');

    await lab.renewCredentials();
    for (const node of lab.nodes) {
      const config = await configOf(lab, node);
      expect(config).toContain(`endpoint: https://${SITE.vip}:6443`);
      expect(/(?:issuerURL|service-account-issuer): (.*)/.exec(config)?.[1]).toBe('https://10.5.0.11:6443');
    }
  },
};

export const newAddress: Scenario = {
  name: 'new-address',
  title: 'a control plane is found at its old address, and moves to a new one',
  on: THREE,
  rearranges: true,
  async run(lab) {
    const address = `${networkOf(lab)}.33`;
    lab.edit((file) => Object.assign(file.nodes['cp-3'] ?? {}, { address }));
    lab.site.setAddress('cp-3', address);

    await lab.ichor('apply --yes --confirm move:cp-3');
    await lab.ichor('talosconfig');

    await expectAddressesOfFile(lab);
  },
};

export const rename: Scenario = {
  name: 'rename',
  title: 'a rename stops for a pod that is pinned to the old name, and then keeps its file',
  on: THREE,
  rearranges: true,
  async run(lab) {
    const command = 'apply --yes --confirm rename:cp-1-attic';
    lab.write(parse(stringify(lab.file).replace('cp-1:', 'cp-1-attic:')));
    if (lab.isReal) expect((await lab.ichor(command, 4)).text).toMatch(/pinned to the name cp-1.*witness\/keeper/);
    await lab.application.pinTo('cp-1-attic');

    await lab.ichor(command);

    expect(await nodeObject(lab, 'cp-1')).toBeUndefined();
  },
};

export const moveHouse: Scenario = {
  name: 'move-house',
  title: 'three control planes move to a subnet that never exists beside the old one',
  on: THREE,
  rearranges: true,
  run: prepareAndMove,
};

export const moveHouseAlone: Scenario = {
  name: 'move-house-alone',
  title: 'a single node, whose address is the endpoint, moves to such a subnet',
  on: { isBlank: true, controlPlanes: 1, workers: 0 },
  rearranges: true,
  async run(lab) {
    await bringUpAlone(lab);
    await prepareAndMove(lab);
  },
};

/** Follows docs/guide/move-house.md. */
export const movedAlready: Scenario = {
  name: 'moved-already',
  title: 'control planes that all got new addresses by hand find each other again',
  on: THREE,
  rearranges: true,
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const talosctl = (node: string, words: string): Promise<string> => {
      const address = lab.real.addressOf(node);
      return lab.real.output('timeout', '15', 'talosctl', '-e', address, '-n', address, ...words.split(' '));
    };
    const cutPower = (): Promise<unknown> => Promise.all(lab.nodes.map((node) => lab.machines.erase(node, [])));
    const old = networkOf(lab);
    const before = lab.file;
    const hasEtcdDocument = (await configOf(lab, 'cp-1')).includes('kind: EtcdMemberConfig');
    editNetwork(lab);

    // An etcd that only a reboot restarts must listen on the second address from its start.
    const listening = { cluster: { etcd: { listenSubnets: ['0.0.0.0/0'] } } };
    const flags = hasEtcdDocument ? '' : ` --config-patch ${JSON.stringify(listening)}`;
    if (!hasEtcdDocument) lab.edit((file) => file.patches.push(listening));

    for (const node of lab.nodes) {
      const lines = (await configOf(lab, node)).split('\n');
      const moved = lines.map((line) => (/issuer|audiences/.test(line) ? line : line.replace(old, networkOf(lab))));
      lab.writeFile('moved.yaml', moved.join('\n'));
      await talosctl(node, `apply-config --mode staged --file moved.yaml${flags}`);
    }

    await cutPower();
    await arrive(lab);
    await lab.eventually(async () => expect(await talosctl('cp-2', 'service etcd')).toMatch(/STATE +Running/));
    await expect(talosctl('cp-2', 'etcd members')).rejects.toThrow('ended with');

    for (const node of lab.nodes) {
      const addresses = [{ address: `${String(before.nodes[node]?.['address'])}/24` }];
      const etcd = { advertisedSubnets: [lab.file.network['subnet']] };
      const patch = [
        hasEtcdDocument
          ? { apiVersion: 'v1alpha1', kind: 'EtcdMemberConfig', ...etcd, listenSubnets: ['0.0.0.0/0'] }
          : { cluster: { etcd } },
        { apiVersion: 'v1alpha1', kind: 'LinkConfig', name: 'eth0', addresses },
      ];
      lab.writeFile('old-address.yaml', patch.map((document) => stringify(document)).join('---\n'));
      await talosctl(node, 'patch machineconfig --mode try --timeout 30m --patch @old-address.yaml');
    }

    await lab.eventually(async () => expect(await talosctl('cp-2', 'etcd members')).not.toContain(old));
    await cutPower();
    await Promise.all(lab.nodes.map((node) => lab.machines.start(node)));
    await lab.ichor('apply --yes');
    await lab.renewCredentials();
    await lab.witness.kubectl('-n', 'kube-system', 'delete', 'pods', '-l', 'k8s-app=kube-proxy');

    await expectAddressesOfFile(lab);
  },
};

/** As `ichor init` writes it for one machine: no VIP, and the node's address as the endpoint. */
async function bringUpAlone(lab: Lab): Promise<void> {
  lab.edit((file) => {
    delete file.network['vip'];
    Object.assign(file, { endpoint: 'https://10.5.0.11:6443', scheduling: true });
  });
  await lab.renewCredentials();
  await lab.bringUp();
  await lab.application.check();
}

async function prepareAndMove(lab: Lab): Promise<void> {
  await lab.witness.put(configMapPath('before-moving'), configMap('before-moving'));
  await lab.renewCredentials();
  editNetwork(lab);

  await lab.ichor('apply --yes --confirm move:lab/offline');
  await arrive(lab);
  await lab.ichor('apply --yes');

  await expectAddressesOfFile(lab);
  expect(await lab.witness.get(configMapPath('before-moving'))).toBeDefined();
}

/** The first three bytes of the file's subnet. */
function networkOf({ file }: Lab): string {
  return String(file.network['subnet']).replace('.0/24', '');
}

function editNetwork(lab: Lab): void {
  const old = networkOf(lab);
  lab.write(parse(stringify(lab.file).replaceAll(`${old}.`, old === '192.168.7' ? '10.7.0.' : '192.168.7.')));
}

/** Replaces the network with that of the file, and powers the machines on. */
async function arrive(lab: Lab): Promise<void> {
  await lab.site.setGateway(`${networkOf(lab)}.1`);
  for (const [node, { address }] of Object.entries(lab.file.nodes)) lab.site.setAddress(node, String(address));
  await Promise.all(lab.nodes.map((node) => lab.machines.start(node)));
  await lab.renewCredentials();
}

async function expectAddressesOfFile(lab: Lab): Promise<void> {
  for (const [node, { address }] of Object.entries(lab.file.nodes)) {
    const known = listAt(await nodeObject(lab, node), 'status', 'addresses').map((entry) => at(entry, 'address'));
    expect(known).toEqual([address, node]);
  }
  await lab.application.checkNodePorts();
}
