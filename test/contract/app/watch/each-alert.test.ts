/** `ichor watch` raises each alert that the manual names, from a fault of a simulated cluster to the webhook. */
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { backupName } from '../../../../src/backup/names.ts';
import { generateIdentity } from '../../../../src/secrets/age.ts';
import type { MachineFault } from '../../../../src/sim/faults.ts';
import { deployWithClaim } from '../../../support/backed-up-volumes.ts';
import { BREAKING_EDITS } from '../../../support/breaking-edits.ts';
import { putObject } from '../../../support/put-object.ts';
import { SILENT_FAULTS } from '../../../support/silent-faults.ts';
import type { CommandOptions } from '../../../support/simulated-fleet.ts';
import { watchedFleet } from '../../../support/watched-fleet.ts';
import { SERVER_ERROR } from '../../../support/kubernetes-requests.ts';

type Fleet = Awaited<ReturnType<typeof watchedFleet>>;

interface Row {
  readonly nodes?: number;
  readonly flags?: string;
  make?(fleet: Fleet): unknown;
  options?(fleet: Fleet): CommandOptions;
}

const FILE = 'clusters/home.yaml';
const DAY = 86_400_000;

function append(text: string) {
  return (fleet: Fleet) => fleet.write(FILE, `${fleet.texts['home']}${text}\n`);
}

function faults(node: string, ...all: readonly MachineFault[]) {
  return (fleet: Fleet) => all.forEach((fault) => fleet.simulation('home').fault(node, fault));
}

function put(fleet: Fleet, path: string, object: object): void {
  putObject(fleet.simulation('home'), 'node-0', path, object);
}

/** Runs `apply`, and stops it at a line that matches. */
async function apply(fleet: Fleet, stopAt?: RegExp): Promise<void> {
  let isThere = false;
  const onLine = (line: string): void => void (isThere ||= stopAt?.test(line) === true);
  const run = fleet.start(`apply --yes --output json --file ${FILE}`, { onLine });

  await fleet.clock.until(() => isThere || run.exit() !== undefined);
  await run.stop();
}

async function turnOnVolumeBackups(fleet: Fleet): Promise<void> {
  append(`backup: { to: s3://backups/home }
features: { local-path: { install: true }, volume-backup: { install: true } }`)(fleet);
  await apply(fleet);
}

const ALERTS: Readonly<Record<string, Row>> = {
  ClusterUnreachable: { make: faults('node-0', { kind: 'dead' }) },
  BundleOutdated: {
    make(fleet) {
      const bundle = readFileSync(join(fleet.folder, 'clusters/home.secrets.yaml'), 'utf8');
      const key = Buffer.alloc(32, 1).toString('base64');
      fleet.write('clusters/home.secrets.yaml', bundle.replace(/(?<=secretboxencryptionsecret: )\S+/, key));
    },
  },
  NodeDown: { nodes: 4, make: faults('node-3', { kind: 'dead' }) },
  NodeNotReady: {
    nodes: 4,
    make: faults('node-3', { kind: 'boot-fails', talos: 'v1.14.1', message: 'read-only' }, { kind: 'restart' }),
  },
  CheckFailed: { nodes: 4, make: faults('node-1', { kind: 'etcd-corrupt' }) },
  HealthUnknown: {
    make: (fleet) => fleet.simulation('home').faults.add({ method: 'GET /api/v1/services', fault: SERVER_ERROR }),
  },
  EtcdNearlyFull: { make: faults('node-0', { kind: 'etcd-size', fileBytes: 1.9e9, usedBytes: 9e8 }) },
  StorageUnhealthy: {
    async make(fleet) {
      const group = 'postgresql.cnpg.io';
      const names = { kind: 'Cluster', plural: 'clusters' };
      put(fleet, `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/clusters.${group}`, {
        metadata: { name: `clusters.${group}` },
        spec: { group, scope: 'Namespaced', names, versions: [{ name: 'v1', served: true, storage: true }] },
      });
      await fleet.clock.pass(60_000);

      put(fleet, `/apis/${group}/v1/namespaces/default/clusters/db`, {
        metadata: { name: 'db', namespace: 'default' },
        spec: { instances: 3 },
        status: { readyInstances: 1 },
      });
    },
  },
  GitOpsNotInSync: {
    async make(fleet) {
      append('gitops: { flux: { repo: https://git.invalid/ops } }')(fleet);
      await apply(fleet, /lookup git\.invalid/);
    },
  },
  RunUnfinished: {
    nodes: 4,
    async make(fleet) {
      const nextPatch = (_: string, minor: string, patch: string) => `${minor}${Number(patch) + 1}`;
      fleet.write(FILE, fleet.texts['home']?.replace(/(kubernetes: v\d+\.\d+\.)(\d+)/, nextPatch) ?? '');
      await apply(fleet, /step-done.*upgrade-kubernetes|upgrade-kubernetes.*step-done/);
    },
  },
  ProblemFound: {
    nodes: 4,
    make: (fleet) =>
      fleet.write(FILE, fleet.texts['home']?.replaceAll(/node-([12])/g, (_, digit) => `node-${3 - digit}`) ?? ''),
  },
  Drift: { make: append('labels: { rack: a }') },
  CertificateExpiring: {
    options: () => ({
      around: (usual) => ({ ...usual, clock: { ...usual.clock, now: () => usual.clock.now() + 350 * DAY } }),
    }),
  },
  BackupOld: { make: append('backup: { to: backups, maxAge: 1d }') },
  VolumeBackupFailed: {
    async make(fleet) {
      await turnOnVolumeBackups(fleet);
      await fleet.clock.pass(60_000);

      const labels = { 'app.kubernetes.io/component': 'backup-node-0' };
      put(fleet, '/api/v1/namespaces/volume-backup/pods/failed', {
        metadata: { name: 'failed', namespace: 'volume-backup', labels },
        spec: { nodeName: 'node-0', restartPolicy: 'Never', containers: [{ name: 'restic', image: 'restic' }] },
        status: { phase: 'Failed', containerStatuses: [{ state: { terminated: { exitCode: 1, message: 'denied' } } }] },
      });
    },
  },
  VolumeNotRestored: {
    async make(fleet) {
      await turnOnVolumeBackups(fleet);

      const tags = ['pvc=default/notes', 'history=0a1b2c3d', 'since=1'];
      const fields = { time: new Date(fleet.clock.now()).toISOString(), hostname: 'node-0', paths: ['/pvc-1'], tags };
      fleet.write('world.json.state/volume-snapshots.json', JSON.stringify([{ id: 'a'.repeat(64), fields }]));
      deployWithClaim({ put: (path: string, object: object) => put(fleet, path, object) } as never, 'node-0', 'notes');
    },
  },
  BackupsUnreadable: {
    make(fleet) {
      append('backup: { to: backups, maxAge: 1d }')(fleet);
      fleet.write('state/here/snapshots/home', 'a file in place of the folder');
      fleet.write('clusters/backups', 'a file in place of the folder');
    },
  },
  BackupFailed: { make: append('backup: { every: 1h }') },
  PruneFailed: {
    async make(fleet) {
      const { recipient } = await generateIdentity();
      append(`backup: { every: 1h, retention: { hourly: 1 }, recipients: [${recipient}] }`)(fleet);
    },
    options: (fleet) => ({
      onLine(line) {
        const loop = join(fleet.folder, 'state/here/snapshots/home', backupName('home', 0, true));
        if (line.includes('Took the backup')) symlinkSync(loop, loop);
      },
    }),
  },
  FileInvalid: {
    options: (fleet) => ({ onLine: (line) => void (line.includes('"looked"') && append('sysctls: {}')(fleet)) }),
  },
  LookFailed: {
    flags: '--timeout 60',
    make: faults('node-0', { kind: 'silent' }),
    options: () => ({
      around(usual) {
        const { probe } = usual.ports ?? expect.unreachable();
        probe.look = () => new Promise(() => {});
        return usual;
      },
    }),
  },
  ApplyFailed: { flags: '--apply', make: append(`patches: ${JSON.stringify([BREAKING_EDITS.reservation.patch])}`) },
  ApplyHeld: { flags: '--apply', make: append('patches: [{ machine: { env: { A: private } } }]') },
};

test('this table and that of the silent faults have each alert of the manual', () => {
  const manual = readFileSync('docs/reference/behaviour/watch.md', 'utf8');
  const firstCells = manual.match(/^\| `[A-Z][^|]*/gm) ?? [];

  const silent = new Set(SILENT_FAULTS.map(({ alert }) => alert));

  expect([...Object.keys(ALERTS), ...silent].toSorted()).toEqual(firstCells.join().match(/\w+/g)?.toSorted());
});

test.each(Object.entries(ALERTS))('%s is raised', async (name, { nodes = 1, flags = '', make, options }) => {
  const fleet = await watchedFleet({ home: nodes }, { change: (text) => `${text}scheduling: true\n` });
  await make?.(fleet);
  const until = fleet.clock.now() + 20 * 60_000;
  const raised = (): readonly (string | undefined)[] => fleet.receiver.told().map((line) => line.split(' ')[2]);

  await fleet.watch(`--alert-after 0 ${flags}`, options?.(fleet));
  await fleet.clock.until(() => raised().includes(name) || fleet.clock.now() > until);

  expect(raised()).toContain(name);
});
