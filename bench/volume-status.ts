/**
 * What the feature `volume-backup` adds to `ichor status`, with many PVCs and a distant store. A simulated cluster reads no real bucket, so the
 * two parts are timed apart and added. `status` does one after the other.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LIST_TIMEOUT_MS, listBackups } from '../src/app/backups/backup-places.ts';
import { simulatedSnapshotsFile } from '../src/app/backups/simulated-volume-backups.ts';
import { openVolumeBackups } from '../src/app/backups/volume-backups.ts';
import { loadFile } from '../src/app/project/cluster-file.ts';
import { messageOf } from '../src/base/errors.ts';
import { systemRandom, timeoutSignal, wallClock } from '../src/base/system.ts';
import { HISTORY_MARKS } from '../src/catalog/features/volume-backup-script.ts';
import { generateIdentity, recipientOf } from '../src/secrets/age.ts';
import { renderBundle } from '../src/secrets/bundle.ts';
import { machineOf, updateMachine } from '../src/sim/machine/turn.ts';
import { replaceFolder } from '../src/sim/machine/written-files.ts';
import { createSimulation, type Simulation } from '../src/sim/simulation.ts';
import { openSockets } from '../src/sim/transports/sockets.ts';
import { putObject } from '../test/support/put-object.ts';
import { ichor } from './command.ts';
import { median, type BenchResult } from './measure.ts';
import { bringUpSimulated, specOf } from './simulated-cluster.ts';
import { resticRepository, startSlowStore } from './slow-store.ts';
import type { Host } from '../src/app/environment/host.ts';
import { createRedactor } from '../src/secrets/redact.ts';
import { createFileStore } from '../src/store/file-store.ts';

const CLAIMS = Array.from({ length: 200 }, (_, index) => `app-${index}`);
/** What the default retention keeps of a PVC. */
const BACKUPS_OF_CLAIM = 15;
const PACKS = 6_000;
const REQUEST_MS = 250;
const ROUNDS = 3;

const NODE = 'node-3';
const VOLUME = '/var/mnt/local-path-provisioner';
const HISTORY = '0123abcd';
const PASSWORD = 'sample';
const PLAIN = `${specOf(4)}features:\n  local-path: { install: true }\n`;

const folderOf = (name: string): string => `pvc-${name}_default_${name}`;
const withFeature = (endpoint: string): string =>
  `${PLAIN}  volume-backup: { install: true }
backup: { to: s3://backups/home, s3: { endpoint: "${endpoint}", accessKeyId: { file: key }, secretAccessKey: { file: key } } }\n`;

export async function benchVolumeStatus(): Promise<readonly BenchResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-bench-'));
  writeFileSync(join(folder, 'key'), 'a-sample-key', { mode: 0o600 });

  try {
    const cluster = await measureCluster(folder);
    const store = await measureStore(folder);

    return [
      {
        name: `what volume-backup adds to a repeated ichor status, ${CLAIMS.length} PVCs`,
        value: store.repeatedMs + cluster.withMs - cluster.withoutMs,
        unit: 'ms',
        limit: { atMost: 2_000 },
        detail: `the store: ${store.repeatedMs.toFixed(0)} ms in ${store.requests} requests; the cluster: ${cluster.withMs.toFixed(0)} against ${cluster.withoutMs.toFixed(0)} ms; first readings: ${store.firsts.join('; ')}`,
      },
      {
        name: `requests of a watcher's poll, with ${PACKS} packs against none`,
        value: store.pollRequests / store.emptyPollRequests,
        unit: 'ratio',
        limit: { atMost: 1 },
        detail: `${store.pollRequests} and ${store.emptyPollRequests}`,
      },
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function snapshots(): readonly object[] {
  return CLAIMS.flatMap((name) =>
    Array.from({ length: BACKUPS_OF_CLAIM }, (_, day) => ({
      time: new Date(Date.now() - day * 86_400_000).toISOString(),
      hostname: NODE,
      paths: [`${VOLUME}/${folderOf(name)}`],
      tags: [`pvc=default/${name}`, `history=${HISTORY}`, 'since=1', 'fresh'],
    })),
  );
}

async function medianOf(measure: () => Promise<number>): Promise<number> {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) times.push(await measure());

  return median(times);
}

async function measureCluster(folder: string) {
  const { bundle, state } = await bringUpSimulated(PLAIN);
  const worldFile = join(folder, 'world.json');
  const simulation = createSimulation({ clock: wallClock, seed: state.seed, machines: [], state });
  const sockets = openSockets({ simulation, speed: 1, worldFile });
  const statusMs = () => medianOf(async () => (await ichor(folder, 'status')).totalMs);
  writeFileSync(join(folder, 'secrets.yaml'), renderBundle(bundle), { mode: 0o600 });

  try {
    await sockets.settled();
    writeFileSync(join(folder, 'cluster.yaml'), withFeature('http://nas.example'));
    await ichor(folder, 'apply', '--yes');

    // The PVCs come later, since the simulator is slow to back up so many.
    addClaims(simulation);
    const listed = snapshots().map((fields, index) => ({ id: String(index), fields }));
    writeFileSync(simulatedSnapshotsFile(worldFile), JSON.stringify(listed));

    const { backups } = JSON.parse((await ichor(folder, 'status', '--output', 'json')).stdout);
    if (backups.savedClaims !== CLAIMS.length) throw new Error(`status counts ${JSON.stringify(backups)}`);

    const withMs = await statusMs();
    writeFileSync(join(folder, 'cluster.yaml'), PLAIN);

    return { withMs, withoutMs: await statusMs() };
  } finally {
    simulation.close();
    await sockets.close();
  }
}

function addClaims(simulation: Simulation): void {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [NODE] }];

  for (const name of CLAIMS)
    putObject(simulation, 'node-0', `/api/v1/persistentvolumes/pvc-${name}`, {
      metadata: { name: `pvc-${name}`, annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } },
      spec: {
        claimRef: { name, namespace: 'default' },
        hostPath: { path: `${VOLUME}/${folderOf(name)}` },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
      },
    });

  const files = CLAIMS.map(folderOf).flatMap((name) => [
    [`${name}/note`, 'a note'],
    [`${HISTORY_MARKS}/${name}`, `${HISTORY} 1 ${name} new\n`],
  ]);
  simulation.act(NODE, (turn) =>
    updateMachine(turn, { writtenFiles: replaceFolder(machineOf(turn), VOLUME, Object.fromEntries(files)) }),
  );
}

async function measureStore(folder: string) {
  const { identity } = await generateIdentity();
  const keyFile = join(folder, 'age.txt');
  writeFileSync(keyFile, `${identity}\n`, { mode: 0o600 });
  writeFileSync(join(folder, '.sops.yaml'), `creation_rules:\n  - age: ${await recipientOf(identity)}\n`);

  const repository = resticRepository('home/volumes/bench', {
    password: PASSWORD,
    snapshots: snapshots(),
    packs: PACKS,
  });
  const store = await startSlowStore(repository, REQUEST_MS);
  const empty = await startSlowStore(new Map(), REQUEST_MS);
  const host: Host = {
    env: { SOPS_AGE_KEY_FILE: keyFile },
    cwd: folder,
    homeDir: folder,
    random: systemRandom,
    redactor: createRedactor(),
    signal: new AbortController().signal,
    say() {},
  };
  const stateFolder = join(folder, 'state');
  const environment = { stateFolder, store: createFileStore(stateFolder) };

  // A newly loaded file has nothing in memory, as in a new process.
  const load = async ({ endpoint } = store) => {
    const { cluster } = await loadFile(host, 'cluster.yaml', () => withFeature(endpoint));
    const volumes = cluster && openVolumeBackups(host, cluster, environment);
    if (cluster === undefined || volumes === undefined) throw new Error('the cluster of the bench does not load');

    return { volumes, listEtcd: () => listBackups(host, cluster, environment) };
  };
  const readMs = async (): Promise<number> => {
    const { volumes, listEtcd } = await load();
    const begin = performance.now();
    await Promise.all([volumes.list(timeoutSignal(LIST_TIMEOUT_MS)), listEtcd()]);

    return performance.now() - begin;
  };

  try {
    await (await load()).volumes.storePassword(PASSWORD);

    const firsts: string[] = [];
    while (firsts.at(-1) !== 'all read' && firsts.length < 10)
      firsts.push(await readMs().then(() => 'all read', messageOf));

    store.takeCount();
    const repeatedMs = await medianOf(readMs);
    const requests = store.takeCount() / ROUNDS;

    for (const one of [store, empty]) await (await load(one)).listEtcd();
    return { firsts, repeatedMs, requests, pollRequests: store.takeCount(), emptyPollRequests: empty.takeCount() };
  } finally {
    store.close();
    empty.close();
  }
}
