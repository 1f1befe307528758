/** What `--keep-stack` adds to the test cluster: the file's CNI, GitOps, features and volumes. */
import { resolve } from 'node:path';
import { isRecord, type Fields } from '../../../src/base/record.ts';
import { isPath } from '../../../src/spec/chart-mirror.ts';
import type { Cluster, SecretReference } from '../../../src/spec/model.ts';
import { parseSecretReference, resolveRelativeToFile } from '../../../src/spec/secret-reference.ts';

type KeyPath = readonly (string | number)[];

/**
 * These features need keys that the test cluster never has, or take over the data disks at boot. The chain's Secrets are encrypted for the
 * user's age key, which the run does not read.
 */
const NEVER_KEPT = /(?:^|\.)features\.(?:etcd-backup|proxmox-csi|zfs|md-raid)$|^bootstrap\.secrets$/;

/** Rewrites settings for a file in another folder: paths become absolute, and secrets come from environment variables. */
export class StackMover {
  /** The references that it has replaced, by their environment variable. */
  readonly secrets = new Map<string, SecretReference>();
  readonly #original: Cluster;
  readonly #leftOut: Set<string>;

  constructor(original: Cluster, leftOut: Set<string>) {
    this.#original = original;
    this.#leftOut = leftOut;
  }

  /** Returns those of `keys` that `fields` has. `owner` is the place of `fields` in the file. */
  take(fields: Fields, keys: readonly string[], owner: KeyPath = []): Fields {
    return this.#moveMap(Object.fromEntries(Object.entries(fields).filter(([key]) => keys.includes(key))), owner);
  }

  #moveMap(fields: Fields, path: KeyPath): Fields {
    const entries = Object.entries(fields).flatMap(([key, value]) => {
      const neverKept = NEVER_KEPT.exec([...path, key].join('.'))?.[0];
      if (neverKept === undefined) return [[key, this.#move(value, [...path, key])]];

      this.#leftOut.add(neverKept.replace(/^\./, ''));

      return [];
    });

    return Object.fromEntries(entries);
  }

  #move(value: unknown, path: KeyPath): unknown {
    if (typeof value === 'string') return this.#moveText(value, path);
    if (Array.isArray(value)) return value.map((item, index) => this.#move(item, [...path, index]));

    // Helm values and labels are data, even where they look like a path or a reference.
    if (!isRecord(value) || /^(?:values|labels|annotations)$/.test(lastKey(path))) return value;

    const reference = parseSecretReference(value, this.#original.file);
    if (reference === undefined) return this.#moveMap(value, path);

    // Nodes that share a secret must share its variable, or their options would differ.
    const known = [...this.secrets].find(([, other]) => JSON.stringify(other) === JSON.stringify(reference));
    const name = known?.[0] ?? `STACK_SECRET_${this.secrets.size + 1}`;
    this.secrets.set(name, reference);

    return { env: name, ...(reference.isEphemeral === true && { ephemeral: true }) };
  }

  #moveText(text: string, path: KeyPath): string {
    const key = lastKey(path);
    const isChart = key === 'chart' || path.join('.') === 'network.cni.chart.name';
    const isFile = /^(?:manifests|values|checkout|helmfile)$/.test(key) && !text.includes('://');
    if (!(isChart ? isPath(text) : isFile)) return text;

    // Values and the chain's files are relative to the layer that names them, and all others to the cluster file.
    const followsLayer = key === 'values' || path[0] === 'bootstrap';
    const layer = followsLayer ? this.#original.originOf(path)?.where?.file : undefined;

    return resolve(resolveRelativeToFile(layer ?? this.#original.file, text.replace(/^@/, '')));
  }
}

function lastKey(path: KeyPath): string {
  return path.findLast((step) => typeof step === 'string') ?? '';
}
