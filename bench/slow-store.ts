/** An S3 server in memory that answers late, with a restic repository of any size. It only lists and reads. */
import { createCipheriv, createHash, randomBytes, scryptSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { poly1305 } from '@noble/ciphers/_poly1305.js';

const PAGE = 1_000;
/** What restic's calibration chooses on a usual processor. */
const KEY_COST = { N: 32_768, r: 8, p: 5 };

export interface SlowStore {
  readonly endpoint: string;
  /** The number of requests since the last call. */
  takeCount(): number;
  close(): void;
}

/** `files` are the objects of the bucket `backups`, by key. */
export async function startSlowStore(files: ReadonlyMap<string, Buffer>, delayMs: number): Promise<SlowStore> {
  const keys = [...files.keys()].toSorted();
  let count = 0;

  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://store');
    const body = searchParams.has('list-type')
      ? listing(keys, searchParams)
      : files.get(pathname.replace('/backups/', ''));

    count += 1;
    setTimeout(() => response.writeHead(body === undefined ? 404 : 200).end(body), delayMs);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');

  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    takeCount() {
      const taken = count;
      count = 0;
      return taken;
    },
    close: () => server.close().closeAllConnections(),
  };
}

function listing(keys: readonly string[], query: URLSearchParams): string {
  const prefix = query.get('prefix') ?? '';
  const start = Number(query.get('continuation-token'));
  const found = keys.filter(
    (key) => key.startsWith(prefix) && !(query.has('delimiter') && key.includes('/', prefix.length)),
  );

  const fields = '<Size>1</Size><ETag>"a"</ETag><LastModified>2026-01-01T00:00:00Z</LastModified>';
  const entries = found.slice(start, start + PAGE).map((key) => `<Contents><Key>${key}</Key>${fields}</Contents>`);
  const more = `<IsTruncated>${start + PAGE < found.length}</IsTruncated><NextContinuationToken>${start + PAGE}</NextContinuationToken>`;

  return `<ListBucketResult>${more}${entries.join('')}</ListBucketResult>`;
}

/** The files of a repository below `folder`. Its packs are empty. */
export function resticRepository(
  folder: string,
  {
    password,
    snapshots,
    packs,
  }: { readonly password: string; readonly snapshots: readonly object[]; readonly packs: number },
): ReadonlyMap<string, Buffer> {
  const master = randomBytes(64);
  const salt = randomBytes(64);
  const part = (start: number, end: number): string => master.subarray(start, end).toString('base64');
  const sealedMaster = seal(
    { encrypt: part(0, 32), mac: { k: part(32, 48), r: part(48, 64) } },
    scryptSync(password, salt, 64, { ...KEY_COST, maxmem: 2 ** 28 }),
  );
  const keyFile = { ...KEY_COST, salt: salt.toString('base64'), data: sealedMaster.toString('base64') };

  const entry = (kind: string, content: Buffer) =>
    [`${folder}/${kind}/${createHash('sha256').update(content).digest('hex')}`, content] as const;

  return new Map([
    entry('keys', Buffer.from(JSON.stringify(keyFile))),
    ...snapshots.map((snapshot) => entry('snapshots', seal(snapshot, master))),
    ...Array.from({ length: packs }, () => entry('data/00', randomBytes(8))),
  ]);
}

/** AES-256-CTR with Poly1305-AES. */
function seal(value: object, key: Buffer): Buffer {
  const iv = randomBytes(16);
  const ciphertext = createCipheriv('aes-256-ctr', key.subarray(0, 32), iv).update(JSON.stringify(value));
  const pad = createCipheriv('aes-128-ecb', key.subarray(32, 48), null).setAutoPadding(false).update(iv);

  return Buffer.concat([iv, ciphertext, poly1305(ciphertext, Buffer.concat([key.subarray(48), pad]))]);
}
