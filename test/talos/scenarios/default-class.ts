/** local-path as `ichor init` writes it for the data volume, with the real provisioner. A container has no partitions, so the volume is a directory. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { publishImages } from '../cluster/images.ts';
import { localPathImage } from '../controllers/images.ts';
import { at } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const NAMESPACE = '/api/v1/namespaces/kube-system';

export const defaultClass: Scenario = {
  name: 'default-class',
  title: 'a claim that names no class binds, and only on a node that has local-path',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  async run(lab) {
    const original = lab.file;
    publishImages(join(lab.folder, 'registry'), [await localPathImage()]);
    lab.writeFile('local-path.yaml', readFileSync('test/talos/controllers/local-path.yaml', 'utf8'));
    const install = { manifests: [join(lab.folder, 'local-path.yaml')] };
    lab.edit((file) => Object.assign(file, { features: { 'local-path': { install, default: true } } }));
    const onAllNodes = lab.file;

    lab.edit(({ nodes }) => Object.assign(nodes['cp-1'] ?? {}, { features: { 'local-path': false } }));
    await lab.ichor('apply --yes');
    await expectClaimOn(lab, 'w-1');

    lab.write(onAllNodes);
    await lab.ichor('apply --yes');
    await expectClaimOn(lab, 'cp-1');

    lab.write(original);
    await lab.ichor('apply --yes --confirm remove:addon/local-path');
  },
};

/** The pod prefers cp-1, so only the class can keep it away from there. */
async function expectClaimOn(lab: Lab, node: string): Promise<void> {
  const claim = `${NAMESPACE}/persistentvolumeclaims/notes`;
  const pod = `${NAMESPACE}/pods/notes`;
  const metadata = { name: 'notes', namespace: 'kube-system' };
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Mi' } } };
  await lab.witness.put(claim, { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec });
  await lab.witness.put(pod, { apiVersion: 'v1', kind: 'Pod', metadata, spec: writingPod() });

  await lab.eventually(
    async () => expect(at(await lab.witness.get(pod), 'status', 'phase')).toBe('Succeeded'),
    240_000,
  );

  const bound = await lab.witness.get(claim);
  expect(bound).toMatchObject({ spec: { storageClassName: 'local-path' }, status: { phase: 'Bound' } });
  expect(at(await lab.witness.get(pod), 'spec', 'nodeName')).toBe(node);

  const volume = String(at(bound, 'spec', 'volumeName'));
  const file = `/var/mnt/local-path-provisioner/${volume}_kube-system_notes/note`;
  expect((await lab.ichor(`talosctl ${node} -- read ${file}`)).text).toContain('written');

  for (const path of [pod, claim]) await lab.witness.remove(path);
  for (const path of [pod, claim, `/api/v1/persistentvolumes/${volume}`])
    await lab.eventually(async () => expect(await lab.witness.get(path)).toBeUndefined());
}

function writingPod(): object {
  const preference = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['cp-1'] }] };
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];

  return {
    restartPolicy: 'Never',
    tolerations: [{ operator: 'Exists' }],
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
    containers: [{ name: 'notes', image: 'busybox', command: ['sh', '-c', 'echo written >/data/note'], volumeMounts }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'notes' } }],
  };
}
