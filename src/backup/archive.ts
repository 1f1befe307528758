/**
 * A backup is a tar file: `files/…`, `etcd.snapshot`, `manifest.json`. It is written and read as a stream. The manifest comes last, because
 * it records the etcd revision, which is known only after the whole snapshot was read.
 */
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { createTarDecoder, createTarPacker, type TarPackController } from 'modern-tar';
import { IchorError, messageOf } from '../base/errors.ts';
import { DamagedBackup, peek } from './chunks.ts';
import type { UsedKey } from './contents.ts';
import { parseManifest, type BackupManifest } from './manifest.ts';
import { CHECKSUM_BYTES, currentMeta, HEAD_BYTES, VerifiedSnapshot } from './verify-snapshot.ts';

export interface ProjectFile {
  /** A relative path with forward slashes. */
  readonly path: string;
  readonly content: Uint8Array;
  readonly namedAs?: string;
}

export interface Project extends Pick<BackupManifest, 'clusterFile' | 'bundle' | 'notIncluded'> {
  readonly files: readonly ProjectFile[];
}

export interface Archive {
  readonly manifest: BackupManifest;
  readonly files: readonly ProjectFile[];
}

export interface PackOptions {
  readonly cluster: string;
  readonly takenAt: number;
  readonly project: Project;
  /** Returns the name of an encryption key that the Secrets need and the secrets bundle lacks, or undefined if none is missing. */
  readonly findMissingKey: (used: readonly UsedKey[]) => Promise<string | undefined>;
  /** The archive is completed only after this callback has resolved. */
  readonly onManifest: (manifest: BackupManifest) => Promise<void>;
}

const FILES = 'files/';
const SNAPSHOT = 'etcd.snapshot';
const MANIFEST = 'manifest.json';
/** Limit on the total size of the tar members other than the snapshot. Those members are held in memory. */
export const MAX_PROJECT_BYTES: number = 256 * 2 ** 20;

/** Streams the tar file. Throws before the end if the snapshot is incomplete or damaged. */
export async function* packArchive(
  snapshot: AsyncIterable<Uint8Array>,
  packing: PackOptions,
): AsyncGenerator<Uint8Array> {
  const { readable, controller } = createTarPacker();
  const source = snapshot instanceof VerifiedSnapshot ? snapshot : new VerifiedSnapshot(snapshot, 'file');
  writeArchiveMembers(controller, source, packing).catch((reason: unknown) => controller.error(reason));
  yield* readable;
}

async function writeArchiveMembers(
  tar: TarPackController,
  snapshot: VerifiedSnapshot,
  packing: PackOptions,
): Promise<void> {
  const { cluster, takenAt, project } = packing;
  const add = async (name: string, size: number, chunks: AsyncIterable<Uint8Array> | Uint8Array[]): Promise<void> => {
    const writer = tar.add({ name, size, mode: 0o600, mtime: new Date(takenAt) }).getWriter();
    for await (const chunk of chunks) await writer.write(chunk);
    await writer.close();
  };
  for (const { path, content } of project.files) await add(`${FILES}${path}`, content.length, [content]);
  const { head, chunks } = await peek(snapshot, HEAD_BYTES);

  // The defaults of 0 are safe: a snapshot without a bbolt meta page fails verification below.
  const { pageCount = 0, pageSize = 0 } = currentMeta(head) ?? {};
  await add(SNAPSHOT, pageCount * pageSize + CHECKSUM_BYTES, withChecksum(chunks, pageCount * pageSize));
  const { revision, contents } = snapshot.whole;
  const manifest: BackupManifest = {
    v: 1,
    cluster,
    takenAt: new Date(takenAt).toISOString(),
    talos: snapshot.talos,
    kubernetes: contents.kubernetes,
    etcd: contents.etcd,
    revision,
    missingKey: await packing.findMissingKey(contents.secretKeys),
    ...project,
    files: project.files.map(({ path, content, namedAs }) => ({ path, sha256: sha256Hex(content), namedAs })),
  };
  const text = Buffer.from(`${JSON.stringify(manifest, undefined, 2)}\n`);
  await add(MANIFEST, text.length, [text]);
  await packing.onManifest(manifest);
  tar.finalize();
}

/**
 * Yields the pages and then their SHA-256. A snapshot passes unchanged, and a copy of etcd's database file becomes a snapshot.
 * Both get a checksum because tar needs the size in advance, and at that point we know only the size of the pages.
 */
async function* withChecksum(chunks: AsyncIterable<Uint8Array>, pageBytes: number): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  let left = pageBytes;

  for await (const chunk of chunks) {
    const part = chunk.subarray(0, left);
    left -= part.length;
    hash.update(part);
    if (part.length > 0) yield part;
  }

  yield hash.digest();
}

export function isTar(head: Buffer): boolean {
  return head.toString('latin1', 257, 262) === 'ustar';
}

/** Yields the snapshot, and returns the archive's other files once they are verified. */
export async function* unpackArchive(
  chunks: AsyncIterable<Uint8Array>,
  location: string,
): AsyncGenerator<Uint8Array, Archive> {
  const members = new Map<string, Buffer>();
  let bufferedBytes = 0;
  let snapshots = 0;

  try {
    for await (const { header, body } of ReadableStream.from(chunks).pipeThrough(createTarDecoder({ strict: true }))) {
      const name = header.name.replace(/^\.\//, '');
      if (name === SNAPSHOT) {
        snapshots += 1;
        yield* body;
        continue;
      }

      bufferedBytes += header.size;
      if (bufferedBytes > MAX_PROJECT_BYTES)
        throw new DamagedBackup('is a tar file, but not a backup: its files are too large');

      members.set(name, await buffer(body));
    }
  } catch (reason) {
    if (reason instanceof IchorError || reason instanceof DamagedBackup) throw reason;
    throw new DamagedBackup(`is truncated or damaged: ${messageOf(reason)}`);
  }

  if (snapshots !== 1)
    throw new DamagedBackup(`is truncated, or not a backup: the archive does not contain ${SNAPSHOT}`);

  const manifest = parseManifest(members.get(MANIFEST)?.toString() ?? '', location);
  if (manifest === undefined) throw new DamagedBackup(`is truncated or damaged: it has no valid ${MANIFEST}`);

  const files = manifest.files.map(({ path, sha256, namedAs }) => {
    const content = members.get(`${FILES}${path}`);
    if (content !== undefined && sha256Hex(content) === sha256) return { path, content, namedAs };
    throw new DamagedBackup(`is damaged: its copy of ${path} is ${content === undefined ? 'missing' : 'changed'}`);
  });

  return { manifest, files };
}

function sha256Hex(content: Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}
