/** Runs a real etcd on loopback from a snapshot for a few seconds. The data folder is private, and is removed when etcd exits, or by the next command after a kill. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rm, statfs, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { pollUntil } from '../base/poll.ts';
import { IchorError } from '../base/errors.ts';
import { endingText, runProgram } from '../base/program.ts';
import { timeoutSignal, type Clock } from '../base/system.ts';
import {
  createScratchFolder,
  MEMORY_FOLDER,
  noteProgram,
  REHEARSAL_SCRATCH,
  removeAbandonedFolders,
} from '../store/scratch-folder.ts';
import type { WholeSnapshot } from './verify-snapshot.ts';

export interface EtcdTrialOptions {
  /** The path of `etcd`. */
  readonly program: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  readonly snapshot: WholeSnapshot;
  /** The etcd keys whose values to read. */
  readonly keys: readonly string[];
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface EtcdTrialResult {
  readonly version: string;
  readonly count: number;
  readonly values: ReadonlyMap<string, Buffer>;
}

/** The startup timeout is long, because etcd reads the whole database before it answers. */
const START_TIMEOUT_MS = 5 * 60_000;
const LOG_TAIL_LENGTH = 20_000;
const INDEX = Buffer.from('consistent_index');

export async function tryInEtcd(trial: EtcdTrialOptions): Promise<EtcdTrialResult> {
  removeAbandonedFolders(REHEARSAL_SCRATCH);

  const folder = createScratchFolder(await scratchFolder(trial.snapshot.sizeBytes), REHEARSAL_SCRATCH);
  try {
    await mkdir(join(folder, 'member', 'snap'), { recursive: true, mode: 0o700 });
    await writeFile(join(folder, 'member', 'snap', 'db'), zeroConsistentIndex(trial.chunks), { mode: 0o600 });
    return await serve(folder, trial);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Chooses etcd's data folder. The data is unencrypted, so an in-memory file system is preferred if the database and log fit. */
async function scratchFolder(sizeBytes: number): Promise<string> {
  const room = await statfs(MEMORY_FOLDER).catch(() => undefined);
  return room !== undefined && room.bavail * room.bsize > 2 * sizeBytes + 2 ** 28 ? MEMORY_FOLDER : tmpdir();
}

/**
 * Zeroes the database's consistent index. A new member starts a new log, and etcd ignores log entries up to that index, so it would never
 * become ready. `etcdutl` does the same, but is often not installed.
 */
async function* zeroConsistentIndex(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([rest, chunk]);
    for (let at = bytes.indexOf(INDEX); at >= 0; at = bytes.indexOf(INDEX, at + 1))
      bytes.subarray(at + INDEX.length, at + INDEX.length + 8).fill(0);
    rest = bytes.subarray(-(INDEX.length + 8));
    yield bytes.subarray(0, bytes.length - rest.length);
  }

  yield rest;
}

async function serve(folder: string, { program, keys, clock, signal }: EtcdTrialOptions): Promise<EtcdTrialResult> {
  const [client = '', peer = ''] = await freeAddresses(2);
  const flags = {
    name: 'rehearsal',
    'data-dir': folder,
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'initial-cluster': `rehearsal=${peer}`,
    'quota-backend-bytes': String(2 ** 36),
  };
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);

  let etcd: ChildProcess | undefined;
  let hasEnded = false;
  const ended = runProgram(program, args, {
    // The environment is empty, so that the user's ETCD_… variables cannot point etcd at a real cluster.
    env: {},
    stdio: ['ignore', 'ignore', 'pipe'],
    tailLength: LOG_TAIL_LENGTH,
    onStart: (child) => (etcd = child),
  }).finally(() => (hasEnded = true));

  try {
    if (etcd?.pid !== undefined) noteProgram(folder, etcd.pid);

    const served = await pollUntil(
      () => queryEtcd(client, keys, signal).catch(() => undefined),
      (answer) => answer !== undefined || hasEnded,
      { clock, signal, withinMs: START_TIMEOUT_MS, pauseMs: 200 },
    );
    if (served !== undefined) return served;
  } finally {
    etcd?.kill('SIGKILL');
    await ended;
  }

  const { ending, stderr } = await ended;
  throw notServedError(program, ending.kind === 'not-started' ? endingText(ending) : stderr);
}

const range = z.object({
  count: z.coerce.number().default(0),
  kvs: z.array(z.object({ value: z.string() })).optional(),
});

/** Queries etcd's JSON gateway, which encodes bytes as base64. */
async function queryEtcd(address: string, keys: readonly string[], stop: AbortSignal): Promise<EtcdTrialResult> {
  const call = async (path: string, body?: object): Promise<unknown> => {
    const signal = timeoutSignal(30_000, stop);
    const answer = await fetch(`${address}${path}`, {
      signal,
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    if (!answer.ok) throw new Error(await answer.text());

    return answer.json();
  };
  const { count } = range.parse(await call('/v3/kv/range', { key: 'AA==', range_end: 'AA==', count_only: true }));
  const values = new Map<string, Buffer>();

  for (const key of keys) {
    const { kvs = [] } = range.parse(
      await call('/v3/kv/range', { key: Buffer.from(key, 'latin1').toString('base64') }),
    );
    for (const { value } of kvs) values.set(key, Buffer.from(value, 'base64'));
  }

  return { version: z.object({ etcdserver: z.string() }).parse(await call('/version')).etcdserver, count, values };
}

function notServedError(program: string, log: string): IchorError {
  const lines = log.trim().split('\n');
  const line = lines.find((one) => /"level":"(?:fatal|panic)"|^panic:| C \| /.test(one)) ?? lines.at(-1) ?? '';

  return new IchorError(
    'failed',
    `${program} does not serve the snapshot: ${line.slice(0, 400) || 'it printed nothing'}`,
    {
      hint: 'Use the etcd version that `ichor backup verify` reports, or a newer one. If that fails too, take a new backup.',
    },
  );
}

async function freeAddresses(count: number): Promise<readonly string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address()).map((at) => (typeof at === 'object' ? at?.port : 0));
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports.map((port) => `http://127.0.0.1:${port}`);
}
