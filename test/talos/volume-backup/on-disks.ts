/** The data disk of the machine on disks dies, and a blank one takes its place. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { publishImages } from '../cluster/images.ts';
import { addressOf, VM } from '../cluster/site.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { editVm, ON_DATA_DISK, WITH_VM } from '../lab/vm.ts';
import { smallResticImage } from './images.ts';
import { prepareVolumeBackup } from './site.ts';

const BOOT_MS = 12 * 60_000;
const metadata = { name: 'diary', namespace: 'default' };

export const vmVolumeBackup: Scenario = {
  name: 'vm-volume-backup',
  title: 'the files of a PVC come back on a new data disk, with one edit and one apply',
  on: WITH_VM,
  isRealOnly: true,
  makesFaults: true,
  rearranges: true,
  minutes: 45,
  run: (lab) => runStages(lab, { installOnDisk, replaceDisk, restoreOnDisk }, {}, logState),
};

async function installOnDisk(lab: Lab): Promise<void> {
  const keys = await prepareVolumeBackup(lab.real);
  publishImages(join(lab.folder, 'registry'), [await smallResticImage()]);

  // The stand-in for flannel does not masquerade, so the store needs a route to the pods.
  await lab.real.output('ip', 'route', 'replace', '10.244.0.0/16', 'via', addressOf(VM.name));
  await installProvisioner(lab);

  lab.edit((file) => {
    Object.assign(file, keys, { features: { 'local-path': {}, 'volume-backup': { install: true } } });
    Object.assign(file.nodes['cp-1'] ?? {}, { features: { 'local-path': false } });
  });
  editVm(lab, { 'local-path-provisioner': ON_DATA_DISK }, 'volumes');
  await lab.ichor('apply --yes');

  await startDiary(lab);
  await lab.eventually(async () => lab.writeFile('diary.sum', await diarySum(lab)), BOOT_MS);
  await lab.ichor('backup --volumes');
}

/** Ichor's test of local-path needs `podImages.test`, which also turns on the pod probe. This machine's pods reach no Service, so that would fail. */
async function installProvisioner(lab: Lab): Promise<void> {
  const nodePathMap = [{ node: 'DEFAULT_PATH_FOR_NON_LISTED_NODES', paths: ['/var/mnt/local-path-provisioner'] }];
  const manifest = lab
    .readFile('local-path.yaml')
    .replace("'{}'", `'${JSON.stringify({ nodePathMap })}'`)
    .replace(
      '{ name: local-path-storage }',
      '{ name: local-path-storage, labels: { pod-security.kubernetes.io/enforce: privileged } }',
    );

  lab.writeFile('provisioner.yaml', manifest);
  await lab.real.output('kubectl', 'apply', '--filename', 'provisioner.yaml');
}

async function replaceDisk(lab: Lab): Promise<void> {
  await lab.real.vm.replaceDataDisk();
  await lab.machines.start(VM.name);

  // The volume has failed once the node is up, since its selector names the old disk.
  await lab.eventually(
    async () => expect((await lab.start('status').ended).text).toContain('volume-without-disk'),
    BOOT_MS,
  );
}

async function restoreOnDisk(lab: Lab): Promise<void> {
  editVm(lab, { 'local-path-provisioner': { ...ON_DATA_DISK, disk: VM.spareDisk.link } }, 'volumes');
  const { text } = await lab.start('plan').ended;
  expect.soft(text.replaceAll(/\s+/g, ' ')).toContain('restore default/diary from');

  await lab.ichor('apply --yes --output text');

  await lab.eventually(async () => expect(await diarySum(lab)).toBe(lab.readFile('diary.sum')), BOOT_MS);
}

/** It writes a random file unless there is one. */
async function startDiary({ witness }: Lab): Promise<void> {
  const script = '[ -e /data/diary ] || head -c 1000000 /dev/urandom >/data/diary; sync; sleep 2147483647';
  const labels = { app: 'diary' };
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': VM.name },
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name: 'diary',
        image: 'busybox',
        command: ['sh', '-c', script],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: metadata.name } }],
  };

  await witness.put('/api/v1/namespaces/default/persistentvolumeclaims/diary', {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata,
    spec: {
      storageClassName: 'local-path',
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '100Mi' } },
    },
  });
  await witness.put('/apis/apps/v1/namespaces/default/deployments/diary', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

/** As the application sees it. */
function diarySum(lab: Lab): Promise<string> {
  const script = '[ "$(stat -c %s /data/diary)" = 1000000 ] && sha256sum /data/diary';

  return lab.real.output('timeout', '60', 'kubectl', 'exec', 'deployment/diary', '--', 'sh', '-c', script);
}

async function logState(lab: Lab): Promise<void> {
  for (const words of ['get pods -A -o wide', 'get events -A'])
    lab.log(await lab.real.output('kubectl', ...words.split(' ')).catch(String));
}
