/** SeaweedFS as an S3 store on the loopback address, with the bucket `backups`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { S3mini } from 's3mini';
import { createS3Place, type S3Access } from '../../src/backup/places/s3.ts';
import { freePort } from './free-port.ts';
import { poll } from './poll.ts';

export interface Seaweed {
  readonly endpoint: string;
  /** Nothing listens there. */
  readonly closedEndpoint: string;
  readonly keys: Pick<S3Access, 'accessKeyId' | 'secretAccessKey'>;
  readonly access: Omit<S3Access, 'prefix'>;
  stop(): Promise<void>;
}

const KEYS = { accessKeyId: 'test-key', secretAccessKey: 'test-secret' };
const SERVICES = ['master.port', 'volume.port', 'filer.port', 's3.port'].flatMap((name) => [name, `${name}.grpc`]);

/** Resolves when the store accepts a write. */
export async function startSeaweed(
  program: string,
  folder: string,
  fetch: S3Access['fetch'] = globalThis.fetch,
): Promise<Seaweed> {
  const ports: Record<string, number> = {};
  for (const name of SERVICES) ports[name] = await freePort();

  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 's3.json'),
    JSON.stringify({ identities: [{ name: 'test', credentials, actions: ['Admin'] }] }),
  );

  const fixed =
    '-s3 -s3.config=s3.json -s3.port.iceberg=0 -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.volumeSizeLimitMB=64';
  const args = ['server', ...fixed.split(' '), ...Object.entries(ports).map(([name, port]) => `-${name}=${port}`)];
  const server = spawn(program, args, { cwd: folder, env: {}, stdio: ['ignore', 'ignore', 'pipe'] });
  let lastWords = '';
  server.stderr.on('data', (chunk) => (lastWords = `${lastWords}${chunk}`.slice(-4_000)));
  const stop = async (): Promise<void> => {
    if (server.kill('SIGKILL')) await once(server, 'close');
  };

  const endpoint = `http://127.0.0.1:${ports['s3.port']}`;
  const access = {
    ...KEYS,
    endpoint,
    region: 'us-east-1',
    bucket: 'backups',
    fetch,
    signal: new AbortController().signal,
  };
  const write = async (): Promise<true> => {
    const bucket = { ...KEYS, endpoint: `${endpoint}/backups`, region: access.region };
    await new S3mini({ ...bucket, fetch: (url, init) => fetch(String(url), init) }).createBucket();
    await createS3Place({ ...access, prefix: '' }).write('first', Readable.from([Buffer.from('x')]));
    return true;
  };

  let lastFailure: unknown;
  const attempt = async (): Promise<boolean> => {
    if (server.exitCode !== null) throw new Error(`SeaweedFS ended with exit code ${server.exitCode}`);
    return write().catch((reason: unknown) => {
      lastFailure = reason;
      return false;
    });
  };

  try {
    await poll('SeaweedFS', attempt, { timeoutMs: 120_000, intervalMs: 1_000 });
  } catch (reason) {
    await stop();
    throw new Error(`${reason}. The last write: ${lastFailure}. Its log ends with:\n${lastWords}`, { cause: reason });
  }

  return { endpoint, closedEndpoint: `http://127.0.0.1:${await freePort()}`, keys: KEYS, access, stop };
}
