/** An etcd snapshot of any size, made as it is read: a bbolt tree of three levels, with two objects a page and a Secret among every fifty. */
import { createHash } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { encryptionKeysOf, type SecretsBundle } from '../../src/talos/secrets-bundle.ts';
import { keyValueHead, leafPage, metaPage, varint } from '../../src/sim/cluster/etcd-database.ts';

const PAGE = 4096;
const FIRST_LEAF = 3;
const CHILDREN = 120;
/** 1,900 bytes once it is encrypted. */
const OBJECT = Buffer.alloc(1834, 'k8s\0');

/** The Secrets are encrypted with the bundle's key, since a backup fails if its bundle cannot decrypt them. */
export function* largeSnapshot(sizeBytes: number, bundle: SecretsBundle): Generator<Buffer> {
  const hash = createHash('sha256');
  let batch: Buffer[] = [];
  const taken = (): Buffer => {
    const bytes = Buffer.concat(batch);
    batch = [];
    hash.update(bytes);
    return bytes;
  };
  for (const page of pagesOf(Math.ceil(sizeBytes / PAGE), encryptedObject(bundle)))
    if (batch.push(page) === 16) yield taken();
  yield Buffer.concat([taken(), hash.digest()]);
}

function encryptedObject(bundle: SecretsBundle): Buffer {
  const { name, secret = '' } = encryptionKeysOf(bundle).find(({ provider }) => provider === 'secretbox') ?? {};
  const nonce = Buffer.alloc(24);
  const data = xsalsa20poly1305(Buffer.from(secret, 'base64'), nonce).encrypt(OBJECT);
  return Buffer.concat([Buffer.from(`k8s:enc:secretbox:v1:${name}:`), nonce, data]);
}

function* pagesOf(leaves: number, value: Buffer): Generator<Buffer> {
  const branches = Math.ceil(leaves / CHILDREN);
  const topId = FIRST_LEAF + leaves + branches;
  const top = branchPage(topId, branches, (nth) => [nth * CHILDREN * 2, FIRST_LEAF + leaves + nth]);
  const keys = Buffer.alloc(16);
  keys.writeUInt32LE(topId);
  for (const id of [0, 1]) yield metaPage(id, topId + top.length / PAGE);
  yield leafPage(2, [
    [Buffer.from('key'), keys],
    [Buffer.from('meta'), Buffer.alloc(32).fill(2, 24, 25)],
  ]);
  for (let leaf = 0; leaf < leaves; leaf += 1)
    yield leafPage(FIRST_LEAF + leaf, [entry(leaf * 2, value), entry(leaf * 2 + 1, value)]);

  for (let first = 0; first < leaves; first += CHILDREN)
    yield branchPage(FIRST_LEAF + leaves + first / CHILDREN, Math.min(CHILDREN, leaves - first), (nth) => [
      (first + nth) * 2,
      FIRST_LEAF + first + nth,
    ]);

  yield top;
}

function entry(nth: number, value: Buffer): readonly [Buffer, Buffer] {
  const key = `/registry/${nth % 50 === 0 ? 'secrets' : 'pods'}/default/object-${nth}`;
  return [revisionKey(nth), Buffer.concat([keyValueHead(key), varint(value.length), value])];
}

function revisionKey(nth: number): Buffer {
  const key = Buffer.alloc(17).fill('_', 8, 9);
  key.writeUInt32BE(nth + 1, 4);
  return key;
}

function branchPage(id: number, count: number, child: (nth: number) => readonly [entry: number, page: number]): Buffer {
  const page = Buffer.alloc(Math.ceil((16 + count * 33) / PAGE) * PAGE);
  page.writeUInt32LE(id, 0);
  page.writeUInt16LE(1, 8);
  page.writeUInt16LE(count, 10);
  page.writeUInt32LE(page.length / PAGE - 1, 12);

  for (let nth = 0; nth < count; nth += 1) {
    const element = 16 + nth * 16;
    const key = 16 + count * 16 + nth * 17;
    const [first, childId] = child(nth);
    page.writeUInt32LE(key - element, element);
    page.writeUInt32LE(17, element + 4);
    page.writeUInt32LE(childId, element + 8);
    revisionKey(first).copy(page, key);
  }

  return page;
}
