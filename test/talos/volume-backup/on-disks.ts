/** The data disk of the machine on disks comes loose, outlives its cluster, and dies twice. Each PVC must get its own newest files back. */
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
const WRITE = 'head -c 1000000 /dev/urandom >/data/file';
const APPLICATIONS = ['diary', 'draft'];

export const vmVolumeBackup: Scenario = {
  name: 'vm-volume-backup',
  title: 'the newest files of a PVC come back after a loose cable, a lost cluster and a dead data disk',
  on: WITH_VM,
  isRealOnly: true,
  makesFaults: true,
  rearranges: true,
  minutes: 90,
  run(lab) {
    const stages = { installOnDisk, looseCable, lostCluster, blankTwin, recreatedClaim, replaceDisk, restoreOnDisk };

    return runStages(lab, stages, {}, logState);
  },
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

  for (const name of APPLICATIONS) await startApplication(lab, name);
  for (const name of APPLICATIONS) await noteSum(lab, name);
  await lab.ichor('backup --volumes');

  // No backup has these files.
  await inPod(lab, 'diary', `${WRITE}; sync`);
  await noteSum(lab, 'diary');
}

async function looseCable(lab: Lab): Promise<void> {
  await lab.real.vm.setDataCable('loose');
  await lab.machines.start(VM.name);
  await awaitStatus(lab, 'volume-without-disk');

  await lab.eventually(async () => expect(await said(lab, 'doctor')).toContain('default/diary (last backup'), BOOT_MS);
  for (const command of ['status', 'doctor'])
    expect.soft(await said(lab, command)).not.toMatch(/volume-not-restored|restore --volumes|delete their/);

  await lab.real.vm.setDataCable('plugged');
  await lab.machines.start(VM.name);
  await expectSum(lab, 'diary');
}

/** The only control plane is lost, so nothing can back up the newest files before the rebuild. They are still on the data disk. */
async function lostCluster(lab: Lab): Promise<void> {
  await lab.machines.erase('cp-1', ['STATE', 'EPHEMERAL']);
  await lab.machines.start('cp-1');
  await lab.eventually(async () => expect(await said(lab, 'status')).toContain('maintenance'), BOOT_MS);

  const run = lab.start(`rebuild --yes --confirm destroy:lab,erase:cp-1,erase:${VM.name}`);
  expect(await run.says(/record the pending restore/)).toBe(true);

  // This stands in for GitOps.
  await lab.eventually(() => lab.real.output('kubectl', '-n', 'kube-system', 'get', 'cm/ichor-volume-losses'), BOOT_MS);
  await installProvisioner(lab);
  for (const name of APPLICATIONS) await startApplication(lab, name);

  const { code, text } = await run.ended;
  expect(code, text).toBe(0);
  await expectSum(lab, 'diary');
}

/** Talos formats a blank disk that the selector matches, so the applications start afresh, and a night passes. */
async function blankTwin(lab: Lab): Promise<void> {
  await lab.real.vm.replaceDataDisk('twin');
  await lab.machines.start(VM.name);
  await lab.eventually(async () => expect(await sumOf(lab, 'diary')).not.toBe(lab.readFile('diary.sum')), BOOT_MS);
  await awaitStatus(lab, 'volume-not-restored');
  await lab.ichor('backup --volumes');

  expect.soft((await lab.ichor('status', 3)).text).toContain('data not restored');
  await lab.ichor('restore --volumes all --yes --confirm erase:pvc/all');

  await expectSum(lab, 'diary');
  expect.soft(await said(lab, 'status')).not.toContain('volume-not-restored');
}

/** The new PVC has the name of the deleted one, and no backup. */
async function recreatedClaim(lab: Lab): Promise<void> {
  await lab.real.output('kubectl', 'delete', '--ignore-not-found', 'deployment/draft', 'pvc/draft');
  await startApplication(lab, 'draft');
  await lab.eventually(async () => expect(await sumOf(lab, 'draft')).not.toBe(lab.readFile('draft.sum')), BOOT_MS);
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
  await awaitStatus(lab, 'volume-without-disk');
}

async function restoreOnDisk(lab: Lab): Promise<void> {
  editVm(lab, { 'local-path-provisioner': { ...ON_DATA_DISK, disk: VM.spareDisk.link } }, 'volumes');
  const plan = await said(lab, 'plan');
  expect.soft(plan).toContain('restore default/diary from');
  expect.soft(plan).toContain('its only backups are of an earlier PVC of that name');

  await lab.ichor('apply --yes --output text');

  await expectSum(lab, 'diary');
  await lab.eventually(async () => expect(await sumOf(lab, 'draft')).not.toBe(lab.readFile('draft.sum')), BOOT_MS);

  await lab.ichor('apply --yes --confirm skip:volume-restore --output text');
  expect(await said(lab, 'status')).not.toContain('volume-not-restored');
}

/** It writes a random file unless there is one. */
async function startApplication({ witness }: Lab, name: string): Promise<void> {
  const script = `[ -e /data/file ] || ${WRITE}; sync; sleep 2147483647`;
  const metadata = { name, namespace: 'default' };
  const labels = { app: name };
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': VM.name },
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name,
        image: 'busybox',
        command: ['sh', '-c', script],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      },
    ],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
  };

  await witness.put(`/api/v1/namespaces/default/persistentvolumeclaims/${name}`, {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata,
    spec: {
      storageClassName: 'local-path',
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '100Mi' } },
    },
  });
  await witness.put(`/apis/apps/v1/namespaces/default/deployments/${name}`, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

function inPod(lab: Lab, name: string, script: string): Promise<string> {
  return lab.real.output('timeout', '60', 'kubectl', 'exec', `deployment/${name}`, '--', 'sh', '-c', script);
}

/** As the application sees it. */
function sumOf(lab: Lab, name: string): Promise<string> {
  return inPod(lab, name, '[ "$(stat -c %s /data/file)" = 1000000 ] && sha256sum /data/file');
}

function noteSum(lab: Lab, name: string): Promise<void> {
  return lab.eventually(async () => lab.writeFile(`${name}.sum`, await sumOf(lab, name)), BOOT_MS);
}

function expectSum(lab: Lab, name: string): Promise<void> {
  return lab.eventually(async () => expect(await sumOf(lab, name)).toBe(lab.readFile(`${name}.sum`)), BOOT_MS);
}

/** The output on one line, whatever the exit code is. */
async function said(lab: Lab, command: string): Promise<string> {
  return (await lab.start(command).ended).text.replaceAll(/\s+/g, ' ');
}

function awaitStatus(lab: Lab, rule: string): Promise<void> {
  return lab.eventually(async () => expect(await said(lab, 'status')).toContain(rule), BOOT_MS);
}

async function logState(lab: Lab): Promise<void> {
  for (const words of ['get pods -A -o wide', 'get events -A'])
    lab.log(await lab.real.output('kubectl', ...words.split(' ')).catch(String));
}
