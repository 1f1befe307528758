/**
 * etcd's database file, as sent by EtcdSnapshot, stored at member/snap/db and read by a recovery. It is a real bbolt file with the keys that
 * snapshot readers use, plus one key that holds the simulated Kubernetes state as JSON (etcd-io/bbolt internal/common; etcd
 * server/storage/mvcc).
 */
import { createHash } from 'node:crypto';
import type { ConfigFacts } from '../machine/config.ts';
import type { ClusterState } from '../machine/turn.ts';
import { storedObjects } from './etcd-objects.ts';
import { NO_KUBERNETES, withoutObjects, type KubernetesCluster } from './kubernetes.ts';

const PAGE = 4096;
const CHECKSUM = 32;
const MAGIC = 0xed_0c_da_ed;
const META = 0x04;
const LEAF = 0x02;
const ROOT_PAGE = 2;
const KEYS_PAGE = 3;
const KEY = '/simulated/kubernetes';
const VALUE_HEAD = keyValueHead(KEY);
/** A NOSPACE alarm, encoded as etcd's AlarmMember protobuf message: a member id and the alarm type. */
const NO_SPACE_ALARM = Buffer.of(0x08, 0x01, 0x10, 0x01);

/** The inputs for a database file: the cluster's state, and the config of the control plane that serves the file. */
export interface DatabaseSource {
  readonly cluster: ClusterState;
  readonly facts: ConfigFacts | undefined;
}

/** The on-disk form of the database: no checksum, and spare space after its pages. */
export function encodeDatabase(source: DatabaseSource): Buffer {
  return Buffer.concat([encodePages(source), Buffer.alloc(PAGE)]);
}

export function encodeSnapshot(source: DatabaseSource): Buffer {
  const pages = encodePages(source);
  return Buffer.concat([pages, createHash('sha256').update(pages).digest()]);
}

type Entry = readonly [key: Buffer, value: Buffer];

function encodePages({ cluster: { kubernetes, etcd }, facts }: DatabaseSource): Buffer {
  const objects = [...storedObjects(kubernetes, facts), [KEY, Buffer.from(JSON.stringify(kubernetes))] as const];
  const keys = leafPage(
    KEYS_PAGE,
    objects.map(([key, value], index): Entry => {
      const revision = Buffer.alloc(17).fill('_', 8, 9);
      revision.writeUInt32BE(kubernetes.resourceVersion, 4);
      revision.writeUInt32BE(index, 13);
      return [revision, Buffer.concat([keyValueHead(key), varint(value.length), value])];
    }),
  );
  const version = Buffer.from(etcd.storage === '3.7' ? '3.7.0' : '3.6.0');
  const alarms: Entry[] = (etcd.noSpace ?? []).length > 0 ? [[NO_SPACE_ALARM, Buffer.alloc(0)]] : [];
  const root = leafPage(ROOT_PAGE, [
    [Buffer.from('alarm'), inlineBucket(alarms)],
    [Buffer.from('cluster'), inlineBucket([[Buffer.from('clusterVersion'), version]])],
    [Buffer.from('key'), Buffer.alloc(16).fill(KEYS_PAGE, 0, 1)],
    [Buffer.from('meta'), inlineBucket([])],
  ]);
  const pageCount = KEYS_PAGE + keys.length / PAGE;

  return Buffer.concat([metaPage(0, pageCount), metaPage(1, pageCount), root, keys]);
}

/** Encodes the start of etcd's KeyValue message: the key (field 1) and the value's tag (field 5). The value's varint length must follow. */
export function keyValueHead(key: string): Buffer {
  return Buffer.concat([Buffer.of(0x0a), varint(Buffer.byteLength(key)), Buffer.from(key), Buffer.of(0x2a)]);
}

/** A small bucket stores its page inline, in its value. */
function inlineBucket(entries: readonly Entry[]): Buffer {
  const size = 16 + 16 * entries.length + Buffer.concat(entries.flat()).length;
  return Buffer.concat([Buffer.alloc(16), leafPage(0, entries).subarray(0, size)]);
}

export function metaPage(id: number, pageCount: number): Buffer {
  const page = Buffer.alloc(PAGE);
  writeWords(page, { 0: id, 8: META, 16: MAGIC, 20: 2, 24: PAGE, 32: ROOT_PAGE, 56: pageCount, 64: 2 - id });

  // No list of free pages is stored.
  page.fill(0xff, 48, 56);
  let hash = 0xcb_f2_9c_e4_84_22_23_25n;
  for (const byte of page.subarray(16, 72)) hash = ((hash ^ BigInt(byte)) * 0x1_00_00_00_01_b3n) % 2n ** 64n;
  page.writeBigUInt64LE(hash, 72);

  return page;
}

/** Encodes a bbolt leaf page. On the root page, the entries are buckets. */
export function leafPage(id: number, entries: readonly Entry[]): Buffer {
  const data = Buffer.concat(entries.flat());
  let at = 16 + 16 * entries.length;
  const page = Buffer.alloc(Math.ceil((at + data.length) / PAGE) * PAGE);
  writeWords(page, { 0: id, 8: LEAF + (entries.length << 16), 12: page.length / PAGE - 1 });
  data.copy(page, at);

  for (const [index, [key, value]] of entries.entries()) {
    const element = 16 + 16 * index;
    writeWords(page.subarray(element), {
      0: Number(id === ROOT_PAGE),
      4: at - element,
      8: key.length,
      12: value.length,
    });
    at += key.length + value.length;
  }

  return page;
}

/** Writes 32-bit numbers at the given offsets. */
function writeWords(bytes: Buffer, words: Readonly<Record<number, number>>): void {
  for (const [at, word] of Object.entries(words)) bytes.writeUInt32LE(word, Number(at));
}

export function varint(number: number): Buffer {
  return number < 0x80 ? Buffer.of(number) : Buffer.concat([Buffer.of(0x80 | (number & 0x7f)), varint(number >>> 7)]);
}

export type UploadedDatabase =
  | { readonly kind: 'readable'; readonly checksum: 'right' | 'wrong' | 'none'; readonly objects: KubernetesCluster }
  /** `why` is the error text of etcd's snapshot tool. */
  | { readonly kind: 'broken'; readonly why: string };

export function readDatabase(bytes: Buffer): UploadedDatabase {
  const hasChecksum = bytes.length % 512 === CHECKSUM;
  const pages = hasChecksum ? bytes.subarray(0, -CHECKSUM) : bytes;
  if (pages.length < 2 * PAGE) return { kind: 'broken', why: `file size too small ${bytes.length}` };
  if (pages.readUInt32LE(16) !== MAGIC) return { kind: 'broken', why: 'invalid database' };
  if (pages.length < pages.readUInt32LE(56) * pages.readUInt32LE(24))
    return { kind: 'broken', why: 'snapshot file integrity check failed. 1 errors found.' };

  const checksumMatches = createHash('sha256').update(pages).digest().equals(bytes.subarray(-CHECKSUM));
  return {
    kind: 'readable',
    checksum: hasChecksum ? (checksumMatches ? 'right' : 'wrong') : 'none',
    objects: objectsIn(pages),
  };
}

/** A real etcd database holds no simulator state, so it restores as a cluster without objects. */
function objectsIn(pages: Buffer): KubernetesCluster {
  const head = pages.indexOf(VALUE_HEAD);
  if (head < 0) return withoutObjects(NO_KUBERNETES);

  const rest = pages.subarray(head + VALUE_HEAD.length);
  const content = rest.subarray(rest.findIndex((byte) => byte < 0x80) + 1);

  try {
    return { ...NO_KUBERNETES, ...JSON.parse(content.subarray(0, content.lastIndexOf('}') + 1).toString()) };
  } catch {
    return withoutObjects(NO_KUBERNETES);
  }
}
