/** Edits that would take the data from under a claim, on an installed machine. */
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { at } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, hasFile, ON_DATA_DISK, partitionsOn, volumeWithFile, WITH_VM } from '../lab/vm.ts';
import { expectSaid } from './watching.ts';

const POD = '/api/v1/namespaces/kube-system/pods/db';
const LOCAL_PATH = 'local-path-provisioner';
const claimPath = (name: string): string => `/api/v1/namespaces/kube-system/persistentvolumeclaims/${name}`;
const volumePath = (name: string): string => `/api/v1/persistentvolumes/${name}`;

export const vmClaims: Scenario = {
  name: 'vm-claims',
  title: 'neither a rename nor two edits take the data from under a pod, or from under a claim unattended',
  on: WITH_VM,
  async run(lab) {
    const original = lab.file;
    const boots = lab.vm.boots();

    await rename(lab);
    await coverInTwoEdits(lab);

    for (const name of ['photos', LOCAL_PATH])
      for (const path of [claimPath(name), volumePath(name)]) await lab.witness.remove(path);
    lab.write(original);
    await lab.ichor('apply --yes');
    for (const name of ['photos', 'pictures', LOCAL_PATH])
      await lab.ichor(`wipe vm-1 ${name} --yes --confirm erase:vm-1/u-${name}`);
    expect(lab.vm.boots()).toBe(boots);
  },
};

async function rename(lab: Lab): Promise<void> {
  const file = await volumeWithFile(lab, 'photos', ON_DATA_DISK);
  await createClaim(lab, 'photos');
  await startPod(lab, 'photos');
  editVm(lab, { photos: undefined, pictures: ON_DATA_DISK }, 'volumes');

  expect((await lab.ichor('plan', 2)).text).toContain('kube-system/photos');
  await expectInUse(lab, 'apply --yes');
  expect(await partitionsOn(lab, VM.dataDisk)).not.toHaveProperty('u-pictures');

  await expectLeftToPerson(lab, 'photos');
  expect(await hasFile(lab, file)).toBe(true);

  await stopPod(lab);
  await lab.ichor('apply --yes');

  expect(await hasFile(lab, file)).toBe(false);
}

async function coverInTwoEdits(lab: Lab): Promise<void> {
  const before = lab.file;
  const file = `/var/mnt/${LOCAL_PATH}/kept`;
  editVm(lab, { features: { 'local-path': {} } });
  await lab.ichor('apply --yes');
  await lab.vm.createFile(file);
  await createClaim(lab, LOCAL_PATH);
  await startPod(lab, LOCAL_PATH);

  lab.write(before);
  await expectInUse(lab, 'apply --yes');
  await stopPod(lab);
  await expectLeftToPerson(lab, LOCAL_PATH);
  await lab.ichor('apply --yes');

  const consent = `erase:vm-1/u-${LOCAL_PATH}`;
  editVm(lab, { [LOCAL_PATH]: ON_DATA_DISK }, 'volumes');
  const { text } = await lab.ichor('apply --yes', 4);
  for (const words of [consent, `kube-system/${LOCAL_PATH}`]) expect(text).toContain(words);
  await expectLeftToPerson(lab, LOCAL_PATH);
  await startPod(lab, LOCAL_PATH);
  await expectInUse(lab, `apply --yes --confirm ${consent}`);
  expect(await hasFile(lab, file)).toBe(true);

  await stopPod(lab);
  await lab.ichor(`apply --yes --confirm ${consent}`);

  expect(await hasFile(lab, file)).toBe(false);
}

async function expectInUse(lab: Lab, words: string): Promise<void> {
  expect((await lab.ichor(words, 4)).text).toMatch(/in\s+use\s+by\s+kube-system\/db/);
}

/** The simulated lab runs no service. `test/contract/lifecycle/volumes/volume-edits.test.ts` has the unattended runs on the simulator. */
async function expectLeftToPerson(lab: Lab, claim: string): Promise<void> {
  if (!lab.isReal) return;
  const watcher = lab.start('watch --apply --interval 5');
  await expectSaid(lab, watcher, new RegExp(`apply-held.*unmounts or hides the data of kube-system/${claim}`));
  await watcher.stop();
}

/** A bound claim on the volume of the same name. */
async function createClaim({ witness }: Lab, name: string): Promise<void> {
  const metadata = { name, namespace: 'kube-system' };
  const size = { storage: '100Mi' };
  const common = { accessModes: ['ReadWriteOnce'], storageClassName: '' };
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [VM.name] }];
  await witness.put(volumePath(name), {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name },
    spec: {
      ...common,
      capacity: size,
      claimRef: metadata,
      hostPath: { path: `/var/mnt/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  });
  await witness.put(claimPath(name), {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata,
    spec: { ...common, volumeName: name, resources: { requests: size } },
  });
}

async function startPod(lab: Lab, claimName: string): Promise<void> {
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  await lab.witness.put(POD, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'db', namespace: 'kube-system' },
    spec: {
      nodeName: VM.name,
      hostNetwork: true,
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'db', image: 'busybox', command: ['sleep', '3600'], volumeMounts }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
    },
  });
  await lab.eventually(async () => expect(at(await lab.witness.get(POD), 'status', 'phase')).toBe('Running'), 300_000);
}

async function stopPod(lab: Lab): Promise<void> {
  await lab.witness.remove(POD);
  await lab.eventually(async () => expect(await lab.witness.get(POD)).toBeUndefined());
}
