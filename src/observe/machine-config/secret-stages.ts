/** Reads and sets a machine config's stage in a secret rotation. Supports the fields of Talos 1.13 and the documents of 1.14. */
import { createPublicKey } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { fieldsOf } from '../../base/record.ts';
import { scalarsAsWritten } from '../../base/yaml-text.ts';
import { readPrivateKey } from '../../pki/keys.ts';
import { decodePem } from '../../secrets/bundle.ts';
import { configValues } from '../../talos/config-values.ts';
import { listAt, textAt, textsAt, valueAt } from '../../talos/effective/accessors.ts';
import type { SecretChange, SecretName, SecretValue } from '../../talos/secrets-bundle.ts';

/** The stages in order. `accepted`: the old secret is used and the new one accepted. `swapped`: the other way round. */
export const STAGES = ['old', 'accepted', 'swapped', 'new'] as const;
export type Stage = (typeof STAGES)[number];

export function isAtLeast(stage: string | undefined, wanted: string): boolean {
  return STAGES.findIndex((one) => one === stage) >= STAGES.findIndex((one) => one === wanted);
}

type Path = readonly string[];
/** A value that is undefined or an empty list removes the key. */
type Edit = readonly [Path, unknown];

/** The location of one secret in one kind of document. */
interface Slot {
  /** Absent for the v1alpha1 document. */
  readonly kind?: string;
  /** Undefined if the document does not hold the secret. */
  uses(document: unknown, secret: SecretValue): boolean | undefined;
  /** Absent if Talos accepts only one value. */
  accepts?(document: unknown, secret: SecretValue): boolean;
  /** The CAs or public keys, in PEM, that the document trusts beside the one it uses. */
  trusts?(document: unknown): readonly string[];
  edits(document: unknown, roles: SecretRoles): readonly Edit[];
}

interface SecretRoles {
  readonly used: SecretValue;
  readonly other: SecretValue;
  readonly acceptsOther: boolean;
  /** Further CAs or public keys to remove, in PEM. */
  readonly dropped: readonly string[];
}

/**
 * Returns `other` if the config uses neither the old nor the new secret. Returns undefined if the config lacks the secret: for example, a worker
 * has no etcd CA. If `wanted` (the cluster file's config) is given, the last stage also requires that no stray CA is left.
 */
export function stageOf(
  config: string,
  { name, old, next }: SecretChange,
  wanted?: string,
): Stage | 'other' | undefined {
  const found = slotIn(config, name);
  if (found === undefined) return undefined;

  const { slot, document } = found;
  if (slot.uses(document, old) === true) return slot.accepts?.(document, next) === true ? 'accepted' : 'old';
  if (slot.uses(document, next) !== true) return 'other';

  const hasStrays = strayIssuers(config, name, { known: [old, next], wanted }).length > 0;
  return hasStrays || slot.accepts?.(document, old) === true ? 'swapped' : 'new';
}

/** Whether the config uses one of these values. Undefined if it has no such secret. */
export function usesOneOf(config: string, name: SecretName, values: readonly SecretValue[]): boolean | undefined {
  const found = slotIn(config, name);
  return found && values.some((value) => found.slot.uses(found.document, value) === true);
}

/**
 * The CAs or service account keys, in PEM, that the config trusts although neither the bundle (`known`) nor the cluster file (`wanted`) has
 * them. Empty if the file's config is not known.
 */
export function strayIssuers(
  config: string,
  name: SecretName,
  { known, wanted }: { readonly known: readonly SecretValue[]; readonly wanted: string | undefined },
): readonly string[] {
  const trusted = trustedIn(config, name);
  if (wanted === undefined || trusted.length === 0) return [];

  const named = [
    ...known.map(name === 'service-account-key' ? publicKeyOf : certificateOf),
    ...trustedIn(wanted, name),
  ];

  return trusted.filter((pem) => !named.some((other) => isSamePem(pem, other)));
}

function trustedIn(config: string, name: SecretName): readonly string[] {
  const found = slotIn(config, name);
  return found?.slot.trusts?.(found.document) ?? [];
}

/** Whether the config can hold the old and the new secret at once. */
export function hasOverlap(config: string, name: SecretName): boolean {
  return slotIn(config, name)?.slot.accepts !== undefined;
}

/**
 * Moves the config to this stage of a secret's rotation. The last stage also removes trusted CAs that are in neither the bundle nor `wanted`.
 * The rest of the config keeps its text.
 */
export function withStage(config: string, { name, old, next }: SecretChange, stage: Stage, wanted?: string): string {
  const found = slotIn(config, name);
  if (found === undefined) return config;

  const [used, other] = isAtLeast(stage, 'swapped') ? [next, old] : [old, next];
  const edits = found.slot.edits(found.document, {
    used,
    other,
    acceptsOther: stage === 'accepted' || stage === 'swapped',
    dropped: stage === 'new' ? strayIssuers(config, name, { known: [old, next], wanted }) : [],
  });
  const documents = parseAllDocuments(config, { customTags: scalarsAsWritten });
  const target = documents.find(
    (one) => one.get('kind') === found.slot.kind && (one.has('kind') || one.has('machine')),
  );

  for (const [path, value] of edits) {
    if (value !== undefined && !(Array.isArray(value) && value.length === 0))
      target?.setIn(path, target.createNode(value));
    else if (target?.hasIn(path) === true) target.deleteIn(path);
  }

  return documents
    .map((document, index) => {
      document.directives.docStart = index === 0 ? null : true;
      return document.toString({ lineWidth: 0, indent: 4 });
    })
    .join('');
}

function slotIn(config: string, name: SecretName): { readonly slot: Slot; readonly document: unknown } | undefined {
  const documents = configValues(config) ?? [];
  for (const slot of SLOTS[name]) {
    const document = documents.find((one) => textAt(one, 'kind') === slot.kind);
    if (document !== undefined && slot.uses(document, { key: '' }) !== undefined) return { slot, document };
  }
  return undefined;
}

function isSamePem(one: string, other: string): boolean {
  return one === other || one.replaceAll(/\s/g, '') === other.replaceAll(/\s/g, '');
}

function certificateOf({ crt = '' }: SecretValue): string {
  return decodePem(crt);
}

function nonEmptyTextAt(document: unknown, ...path: Path): string | undefined {
  const text = textAt(document, ...path);
  return text === '' ? undefined : text;
}

/** Removes both secrets from `list`, then adds `other` back if it is accepted. */
function acceptedList<Item>(
  list: readonly Item[],
  { used, other, acceptsOther, dropped }: SecretRoles,
  form: { is(item: Item, secret: SecretValue): boolean; of(secret: SecretValue): Item; pem?(item: Item): string },
): readonly Item[] {
  const isDropped = (item: Item): boolean => dropped.some((pem) => pem === form.pem?.(item));
  return [
    ...(acceptsOther ? [form.of(other)] : []),
    ...list.filter((item) => !form.is(item, used) && !form.is(item, other) && !isDropped(item)),
  ];
}

function plainField(path: Path, kind?: string): Slot {
  return {
    kind,
    uses(document, { key }) {
      const text = nonEmptyTextAt(document, ...path);
      return text === undefined ? undefined : text === key;
    },
    edits: (_, { used }) => [[path, used.key]],
  };
}

/** A PEM key in base64. Its whitespace depends on the tool that wrote it. */
function keyField(path: Path): Slot {
  return {
    ...plainField(path),
    uses(document, { key }) {
      const text = nonEmptyTextAt(document, ...path);
      return text === undefined ? undefined : isSamePem(decodePem(text), decodePem(key));
    },
  };
}

const ENCODED = {
  is: (item: unknown, secret: SecretValue) => isSamePem(decodePem(textAt(item, 'crt') ?? ''), certificateOf(secret)),
  of: ({ crt }: SecretValue) => ({ crt }),
  pem: (item: unknown) => decodePem(textAt(item, 'crt') ?? ''),
};

/** The slot of a CA that is stored as base64 `{crt, key}`. A worker's config has no CA key, and a rotation does not add one. */
function caField(path: Path, accepted?: Path): Slot {
  return {
    uses: (document, secret) =>
      nonEmptyTextAt(document, ...path, 'crt') === undefined
        ? undefined
        : ENCODED.is(valueAt(document, ...path), secret),
    ...(accepted !== undefined && {
      accepts: (document, secret) => listAt(document, ...accepted).some((item) => ENCODED.is(item, secret)),
      trusts: (document) => listAt(document, ...accepted).map(ENCODED.pem),
    }),
    edits: (document, roles) => [
      [
        path,
        { crt: roles.used.crt, key: nonEmptyTextAt(document, ...path, 'key') === undefined ? '' : roles.used.key },
      ],
      ...(accepted === undefined
        ? []
        : [[accepted, acceptedList(listAt(document, ...accepted), roles, ENCODED)] as const]),
    ],
  };
}

const CERTIFICATE = {
  is: (item: string, secret: SecretValue) => isSamePem(item, certificateOf(secret)),
  of: certificateOf,
  pem: String,
};

/** A worker's document has only `acceptedCAs`; talosctl puts the issuing CA first there. */
function caDocument(kind: string): Slot {
  const accepted = (document: unknown): readonly string[] => textsAt(document, 'acceptedCAs');
  return {
    kind,
    uses(document, secret) {
      const first = nonEmptyTextAt(document, 'issuingCA', 'cert') ?? accepted(document)[0];
      return first === undefined ? undefined : CERTIFICATE.is(first, secret);
    },
    accepts: (document, secret) => accepted(document).some((item) => CERTIFICATE.is(item, secret)),
    trusts: (document) => accepted(document).slice(nonEmptyTextAt(document, 'issuingCA', 'cert') === undefined ? 1 : 0),
    edits(document, roles) {
      const cert = certificateOf(roles.used);
      const others = acceptedList(accepted(document), roles, CERTIFICATE);
      if (nonEmptyTextAt(document, 'issuingCA', 'cert') === undefined) return [[['acceptedCAs'], [cert, ...others]]];

      return [
        [['issuingCA'], { cert, key: decodePem(roles.used.key) }],
        [['acceptedCAs'], others],
      ];
    },
  };
}

function publicKeyOf({ key }: SecretValue): string {
  return createPublicKey(readPrivateKey(decodePem(key)))
    .export({ type: 'spki', format: 'pem' })
    .toString();
}

const PUBLIC_KEY = {
  is: (item: string, secret: SecretValue) => isSamePem(item, publicKeyOf(secret)),
  of: publicKeyOf,
  pem: String,
};

const SERVICE_ACCOUNT: Slot = {
  kind: 'KubeServiceAccountConfig',
  uses: (document, { key }) => isSamePem(textAt(document, 'issuer', 'privateKey') ?? '', decodePem(key)),
  accepts: (document, secret) =>
    textsAt(document, 'accepted', 'publicKeys').some((item) => PUBLIC_KEY.is(item, secret)),
  trusts: (document) => textsAt(document, 'accepted', 'publicKeys'),
  edits(document, roles) {
    const { publicKeys: _, ...rest } = fieldsOf(valueAt(document, 'accepted'));
    const publicKeys = acceptedList(textsAt(document, 'accepted', 'publicKeys'), roles, PUBLIC_KEY);
    const accepted = { ...rest, ...(publicKeys.length > 0 && { publicKeys }) };

    return [
      [['issuer', 'privateKey'], decodePem(roles.used.key)],
      [['accepted'], Object.keys(accepted).length === 0 ? undefined : accepted],
    ];
  },
};

const PROVIDER = {
  is: (item: unknown, { provider = 'secretbox', name, key }: SecretValue) =>
    listAt(item, provider, 'keys').some((one) => textAt(one, 'name') === name && textAt(one, 'secret') === key),
  of: ({ provider = 'secretbox', name, key }: SecretValue) => ({ [provider]: { keys: [{ name, secret: key }] } }),
};

function providersOf(document: unknown): readonly unknown[] {
  return listAt(listAt(document, 'config', 'resources')[0], 'providers');
}

/** One provider for each key. The first one encrypts; all of them decrypt. */
const ENCRYPTION: Slot = {
  kind: 'KubeEtcdEncryptionConfig',
  uses: (document, secret) => PROVIDER.is(providersOf(document)[0], secret),
  accepts: (document, secret) => providersOf(document).some((item) => PROVIDER.is(item, secret)),
  edits(document, roles) {
    const [first, ...resources] = listAt(document, 'config', 'resources');
    const providers = [PROVIDER.of(roles.used), ...acceptedList(providersOf(document), roles, PROVIDER)];

    return [
      [
        ['config', 'resources'],
        [{ ...fieldsOf(first), providers }, ...resources],
      ],
    ];
  },
};

/** EtcdCAConfig also supports accepted CAs. Rotation does not use that list, because etcd's handling of it is untested on a real node. */
const ETCD_CA: Slot = {
  kind: 'EtcdCAConfig',
  uses: (document, secret) => CERTIFICATE.is(textAt(document, 'issuingCA', 'cert') ?? '', secret),
  edits: (_, { used }) => [[['issuingCA'], { cert: certificateOf(used), key: decodePem(used.key) }]],
};

const SLOTS: Readonly<Record<SecretName, readonly Slot[]>> = {
  'talos-ca': [caField(['machine', 'ca'], ['machine', 'acceptedCAs'])],
  'trustd-token': [plainField(['machine', 'token'])],
  'etcd-ca': [ETCD_CA, caField(['cluster', 'etcd', 'ca'])],
  'bootstrap-token': [plainField(['cluster', 'token'])],
  'aggregator-ca': [caDocument('KubeAggregatorCAConfig'), caField(['cluster', 'aggregatorCA'])],
  'service-account-key': [SERVICE_ACCOUNT, keyField(['cluster', 'serviceAccount', 'key'])],
  'secrets-key': [
    ENCRYPTION,
    plainField(['cluster', 'secretboxEncryptionSecret']),
    plainField(['cluster', 'aescbcEncryptionSecret']),
  ],
  'kubernetes-ca': [caDocument('KubeAPIServerCAConfig'), caField(['cluster', 'ca'], ['cluster', 'acceptedCAs'])],
  'cluster-secret': [plainField(['clusterSecret'], 'DiscoveryIdentityConfig'), plainField(['cluster', 'secret'])],
};
