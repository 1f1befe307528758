/**
 * Collects facts about the cluster from a streamed etcd database (etcd server/storage/schema; Kubernetes' keys under /registry).
 * We do not know which pages are in use until the end. So every page's entries are summarised, and the summaries of unused pages are dropped.
 */
import type { LeafEntry } from './bbolt-pages.ts';
import { readKeyValue } from './etcd-entries.ts';

export interface SnapshotContents {
  /** etcd's cluster version: `3.6.0`. */
  readonly etcd: string | undefined;
  /** The newest version among the API servers: `v1.36.3`. */
  readonly kubernetes: string | undefined;
  /** The oldest version among the API servers. Set only in the middle of an upgrade. */
  readonly olderKubernetes?: string;
  /** The CA that pods trust, as PEM. */
  readonly kubernetesCa: string | undefined;
  /** The CAs that extension API servers trust, as PEM. */
  readonly extensionCas?: readonly string[];
  readonly nodes: readonly string[];
  /** The Nodes that have a pod of the API server. */
  readonly controlPlanes?: readonly string[];
  /** The keys that current Secrets are encrypted with. */
  readonly secretKeys: readonly UsedKey[];
  /** Ids of the bootstrap tokens that have a Secret. */
  readonly bootstrapTokens: readonly string[];
  /** Active etcd alarms. They survive a restore. */
  readonly alarms: readonly string[];
  /** The number of current keys per resource (`pods`, `cert-manager.io/certificates`), if counting was requested. */
  readonly objects: Readonly<Record<string, number>> | undefined;
  /** The current entries of the `selection`, by key, if one was given. */
  readonly selected?: ReadonlyMap<string, string | undefined>;
}

export interface ContentsRequest {
  /** Counting takes memory for each key in the database. */
  readonly countsObjects?: boolean;
  /** Further entries to read. `read` returns the part of a value that is kept. */
  readonly selection?: { readonly prefixes: readonly string[]; read(key: string, value: Buffer): string | undefined };
}

export interface UsedKey {
  /** `secretbox`, `aescbc`, `kms` … */
  readonly provider: string;
  readonly name: string;
  readonly count: number;
  /** The newest value encrypted with this key, and that value's etcd key. */
  readonly sample: { readonly key: string; readonly value: Buffer };
}

/** `detail` is the relevant part of the value. A summary holds no reference to its page, so that pages can be garbage-collected. */
export interface EntrySummary {
  readonly key: string;
  readonly revision: number;
  readonly isDeletion: boolean;
  readonly detail: string | undefined;
  readonly selected?: string;
}

export interface BucketEntrySummary {
  /** The bucket's path: `/key`. */
  readonly bucket: string;
  readonly summary: EntrySummary;
}

const SECRETS = '/registry/secrets/';
const NODES = '/registry/minions/';
const API_SERVERS = '/registry/pods/kube-system/kube-apiserver-';
const ROOT_CA = '/registry/configmaps/kube-system/kube-root-ca.crt';
const EXTENSION_CAS = '/registry/configmaps/kube-system/extension-apiserver-authentication';
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;
const TOKENS = `${SECRETS}kube-system/bootstrap-token-`;
const SUMMARIZED_PREFIXES = [SECRETS, NODES, API_SERVERS, ROOT_CA, EXTENSION_CAS];
const ALARMS = [undefined, 'NOSPACE', 'CORRUPT'];

export class ContentsReader {
  readonly #countsObjects: boolean;
  readonly #selection: ContentsRequest['selection'];
  /** One encrypted value per `provider:name`. A value from a freed page is fine, since it was encrypted with the same key. */
  readonly #samples = new Map<string, UsedKey['sample'] & { readonly revision: number }>();

  constructor({ countsObjects = false, selection }: ContentsRequest) {
    this.#selection = selection;
    this.#countsObjects = countsObjects;
  }

  summarize(entry: LeafEntry): EntrySummary | undefined {
    const stored = readKeyValue(entry);
    if (stored === undefined) return summarizePlainEntry(entry);

    const { revision, isDeletion, value } = stored;
    const key = stored.key.toString('latin1');
    const isSelected = this.#selection?.prefixes.some((prefix) => key.startsWith(prefix)) === true;
    if (!this.#countsObjects && !isSelected && !SUMMARIZED_PREFIXES.some((prefix) => key.startsWith(prefix)))
      return undefined;

    const detail = isDeletion ? undefined : detailOf(key, value);
    if (key.startsWith(SECRETS) && detail !== undefined && revision > (this.#samples.get(detail)?.revision ?? -1))
      this.#samples.set(detail, { key, value: Buffer.from(value), revision });
    const selected = isSelected && !isDeletion ? this.#selection?.read(key, value) : undefined;

    return { key, revision, isDeletion, detail, selected };
  }

  /** `summaries` must come only from pages in use. */
  finish(summaries: readonly BucketEntrySummary[]): SnapshotContents {
    const inBucket = (name: string): readonly EntrySummary[] =>
      summaries.flatMap(({ bucket, summary }) => (bucket === name ? [summary] : []));
    const latest = new Map<string, EntrySummary>();
    for (const summary of inBucket('/key'))
      if (summary.revision >= (latest.get(summary.key)?.revision ?? 0)) latest.set(summary.key, summary);
    const current = [...latest.values()].filter(({ isDeletion }) => !isDeletion);
    const under = (prefix: string): readonly EntrySummary[] => current.filter(({ key }) => key.startsWith(prefix));
    const namesUnder = (prefix: string): string[] => under(prefix).map(({ key }) => key.slice(prefix.length));
    const versions = under(API_SERVERS)
      .flatMap(({ detail }) => detail ?? [])
      .toSorted((one, other) => one.localeCompare(other, 'en', { numeric: true }));

    return {
      etcd: inBucket('/cluster').find(({ key }) => key === 'clusterVersion')?.detail,
      kubernetes: versions.at(-1),
      olderKubernetes: versions[0] !== versions.at(-1) ? versions[0] : undefined,
      kubernetesCa: under(ROOT_CA)[0]?.detail,
      extensionCas: under(EXTENSION_CAS).flatMap(({ detail }) => detail?.match(CERTIFICATES) ?? []),
      nodes: namesUnder(NODES).toSorted(),
      controlPlanes: namesUnder(API_SERVERS)
        .filter((name) => latest.get(NODES + name)?.isDeletion === false)
        .toSorted(),
      secretKeys: [...tally(under(SECRETS).flatMap(({ detail }) => detail ?? []))].flatMap(([id, count]) => {
        const [provider = '', ...name] = id.split(':');
        const sample = this.#samples.get(id);
        return sample === undefined ? [] : [{ provider, name: name.join(':'), count, sample }];
      }),
      bootstrapTokens: namesUnder(TOKENS).toSorted(),
      alarms: [...new Set(inBucket('/alarm').flatMap(({ detail }) => detail ?? []))],
      objects: this.#countsObjects ? Object.fromEntries(tally(current.map(({ key }) => resourceOf(key)))) : undefined,
      selected:
        this.#selection && new Map(this.#selection.prefixes.flatMap(under).map(({ key, selected }) => [key, selected])),
    };
  }
}

/** An alarm entry has no value. Its key is a protobuf message that ends with the alarm type. */
function summarizePlainEntry({ key, value }: LeafEntry): EntrySummary | undefined {
  const plain = { revision: 0, isDeletion: false };
  if (value.length === 0 && key.at(-2) === 0x10) return { ...plain, key: 'alarm', detail: ALARMS[key.at(-1) ?? 0] };
  const isVersion = key.length === 14 && key.toString('latin1') === 'clusterVersion';
  return isVersion ? { ...plain, key: 'clusterVersion', detail: value.toString('latin1', 0, 32) } : undefined;
}

/** Objects are protobuf or JSON. Strings appear verbatim in both, so a regular expression finds them. */
function detailOf(key: string, value: Buffer): string | undefined {
  if (key.startsWith(SECRETS))
    return /^k8s:enc:([a-z0-9]+):v\d:([^:]+):/
      .exec(value.toString('latin1', 0, 128))
      ?.slice(1)
      .join(':');

  if (key.startsWith(API_SERVERS))
    return copied(/kube-apiserver[\w-]*:(v\d+\.\d+\.\d+)/.exec(value.toString('latin1'))?.[1]);
  if (key !== ROOT_CA && key !== EXTENSION_CAS) return undefined;

  return copied(/-----BEGIN CERTIFICATE-----[^]*-----END CERTIFICATE-----/.exec(value.toString('latin1'))?.[0]);
}

/** Copies a regex match, which would otherwise keep the whole searched string in memory. */
function copied(text: string | undefined): string | undefined {
  return text === undefined ? undefined : Buffer.from(text, 'latin1').toString('latin1');
}

/** A first path segment that contains a dot is an API group. */
function resourceOf(key: string): string {
  const [, root, first = '', second] = key.split('/');
  if (root !== 'registry') return 'other';
  if (first === 'minions') return 'nodes';
  if (first === 'services') return second === 'endpoints' ? 'endpoints' : first;
  return first.includes('.') ? `${first}/${second}` : first;
}

function tally(names: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names.toSorted()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
