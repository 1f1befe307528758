/**
 * Talos 1.15 takes etcd's settings as `cluster.etcd` or as two documents, and refuses both forms together.
 * Ichor reads and compares them as fields, and converts where a config is written.
 */
import { fieldsOf, type Fields } from '../base/record.ts';
import { isAtLeastMinor } from '../catalog/version.ts';

const CA = 'EtcdCAConfig';
const MEMBER = 'EtcdMemberConfig';

/** The keys of each document that `cluster.etcd` has too. */
const SHARED_KEYS = new Map<unknown, readonly string[]>([
  [CA, ['issuingCA']],
  [MEMBER, ['image', 'extraArgs', 'advertisedSubnets', 'listenSubnets']],
]);

export function supportsEtcdDocuments(talos: string): boolean {
  return isAtLeastMinor(talos, '1.15');
}

export function isEtcdKind(kind: unknown): boolean {
  return SHARED_KEYS.has(kind);
}

export function isEtcdDocument(document: unknown): boolean {
  return isEtcdKind(fieldsOf(document)['kind']);
}

/** The keys of an etcd document that `cluster.etcd` cannot hold, such as `acceptedCAs`. */
function documentOnlyKeys(document: Fields): readonly string[] {
  const shared = ['apiVersion', 'kind', ...(SHARED_KEYS.get(document['kind']) ?? [])];
  return Object.keys(document).filter((key) => !shared.includes(key));
}

/**
 * Merges the etcd documents into `cluster.etcd`. Keys without an equivalent there stay in their document. Unrelated documents are returned
 * unchanged.
 */
export function etcdAsFields<Value>(documents: readonly Value[]): readonly (Value | Fields)[] {
  if (!documents.some(isEtcdDocument) || !documents.some(isLegacy)) return documents;

  const { issuingCA } = documentOfKind(documents, CA);
  const { cert, key } = fieldsOf(issuingCA);
  const moved = {
    ...(issuingCA != null && { ca: { crt: toBase64(cert), key: toBase64(key) } }),
    ...pick(documentOfKind(documents, MEMBER), SHARED_KEYS.get(MEMBER) ?? []),
  };

  return documents.flatMap((document): readonly (Value | Fields)[] => {
    const fields = fieldsOf(document);
    const cluster = fieldsOf(fields['cluster']);
    if (isLegacy(document))
      return [{ ...fields, cluster: { ...cluster, etcd: mergeEtcdFields(cluster['etcd'], moved) } }];
    if (!isEtcdDocument(document)) return [document];

    const left = documentOnlyKeys(fields);
    return left.length === 0 ? [] : [pick(fields, ['apiVersion', 'kind', ...left])];
  });
}

/** Moves `cluster.etcd` into the documents, which go last. */
export function etcdAsDocuments<Value>(given: readonly Value[]): readonly (Value | Fields)[] {
  const documents = etcdAsFields(given);
  const legacy = fieldsOf(documents.find(isLegacy));
  const { etcd, ...cluster } = fieldsOf(legacy['cluster']);
  if (etcd === undefined) return given;

  const { ca, subnet, ...member } = fieldsOf(etcd);
  const { crt, key } = fieldsOf(ca);
  const document = (kind: string, fields: Fields): Fields => ({
    apiVersion: 'v1alpha1',
    kind,
    ...fields,
    ...documentOfKind(documents, kind),
  });

  return [
    ...documents.filter((one) => !isEtcdDocument(one)).map((one) => (isLegacy(one) ? { ...legacy, cluster } : one)),
    ...(ca ? [document(CA, { issuingCA: { cert: fromBase64(crt), key: fromBase64(key) } })] : []),
    document(MEMBER, { ...(subnet !== undefined && { advertisedSubnets: [subnet] }), ...member }),
  ];
}

/** Merges etcd settings as Talos merges a patch: lists are appended, and arguments are replaced by name. */
function mergeEtcdFields(etcd: unknown, moved: Fields): Fields {
  const before = fieldsOf(etcd);
  const entries = Object.entries(moved).map(([key, value]) => {
    const old = before[key];
    if (Array.isArray(old) && Array.isArray(value)) return [key, [...old, ...value]];
    return [key, key === 'extraArgs' && old !== undefined ? { ...fieldsOf(old), ...fieldsOf(value) } : value];
  });

  return { ...before, ...Object.fromEntries(entries) };
}

function isLegacy(document: unknown): boolean {
  return fieldsOf(document)['kind'] === undefined;
}

function documentOfKind(documents: readonly unknown[], kind: string): Fields {
  return fieldsOf(documents.find((document) => fieldsOf(document)['kind'] === kind));
}

function pick(fields: Fields, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([key]) => keys.includes(key)));
}

/** Encodes PEM as base64. A key that Talos redacted with asterisks is left unchanged. */
function toBase64(pem: unknown): unknown {
  return typeof pem === 'string' && !/^\*+$/.test(pem) ? Buffer.from(pem).toString('base64') : pem;
}

function fromBase64(text: unknown): unknown {
  return typeof text === 'string' ? Buffer.from(text, 'base64').toString() : text;
}
