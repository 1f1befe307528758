/** Reboots that wait for storage. No CSI driver runs here, so the scenario writes the backup and the VolumeAttachment itself. */
import { expect } from 'vitest';
import { at, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const DEFINITION = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/copies.lab.test';
const COPY = '/apis/lab.test/v1/namespaces/default/copies/photos';
const ATTACHMENT = '/apis/storage.k8s.io/v1/volumeattachments/photos';
const KIND = { apiVersion: 'lab.test/v1', kind: 'Copy' };

export const storageReboots: Scenario = {
  name: 'storage-reboots',
  title: '`reboot --all` waits for a running backup and an attached volume, and takes the nodes in turn',
  on: { controlPlanes: 1, workers: 1 },
  async run(lab) {
    const base = lab.file;
    const gates = { backups: { object: { ...KIND, condition: 'Running=False' } } };

    // The worker goes first: a restarted controller manager would remove the attachment.
    lab.edit((file) => Object.assign(file, { gates, limits: { canary: 'w-1' } }));
    await defineCopies(lab);
    await lab.eventually(() => putCopy(lab, 'True'));
    await lab.wait(5_000);
    await lab.witness.put(ATTACHMENT, {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'VolumeAttachment',
      metadata: { name: 'photos' },
      spec: { attacher: 'lab.test', nodeName: 'w-1', source: { persistentVolumeName: 'photos' } },
    });
    const isCordoned = async (node: string) => at(await nodeObject(lab, node), 'spec', 'unschedulable') === true;

    const run = lab.start('reboot --all --yes --confirm reboot:cp-1');
    await run.says(/Copy default\/photos has Running=True/);
    expect(await isCordoned('w-1')).toBe(false);

    await putCopy(lab, 'False');
    await run.says(/photos is still attached/);
    await lab.wait(10_000);
    expect(await isCordoned('w-1')).toBe(true);

    await lab.witness.remove(ATTACHMENT);
    const { code, text } = await run.ended;

    expect(code, text.slice(-4_000)).toBe(0);
    expect(text).not.toMatch(/(going on|continuing), although/);
    expect(text).toMatch(/still attached.*restart the container of w-1.*rebooted.*restart the container of cp-1/s);

    // The witness asks at the VIP, which Talos elects anew after the boot.
    await lab.eventually(() => nodeObject(lab, 'cp-1'));
    for (const node of lab.nodes) expect(await isCordoned(node)).toBe(false);
    for (const path of [COPY, DEFINITION]) await lab.witness.remove(path);
    lab.write(base);
  },
};

function defineCopies({ witness }: Lab): Promise<void> {
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return witness.put(DEFINITION, {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'copies.lab.test' },
    spec: {
      group: 'lab.test',
      scope: 'Namespaced',
      names: { plural: 'copies', kind: 'Copy' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
}

function putCopy({ witness }: Lab, status: string): Promise<void> {
  const metadata = { name: 'photos', namespace: 'default' };
  return witness.put(COPY, { ...KIND, metadata, status: { conditions: [{ type: 'Running', status }] } });
}
