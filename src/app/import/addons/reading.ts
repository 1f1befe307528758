/** Shared helpers for reading a running cluster's add-ons. */
import type { Fields } from '../../../base/record.ts';
import type { Installation, ListKind } from '../../../kubernetes/installations.ts';
import { texts } from '../../../kubernetes/objects.ts';
import type { LiveObject, ObjectServer } from '../../../kubernetes/port.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
import { listAt, textAt } from '../../../talos/effective/accessors.ts';
import type { DeployedChart } from '../chain/charts.ts';

export interface AddonReading {
  readonly server: ObjectServer;
  readonly signal: AbortSignal;
  readonly list: ListKind;
  readonly charts: readonly DeployedChart[];
  readonly installations: readonly Installation[];
  /** The Kubernetes settings from a control plane's machine config. */
  readonly kubernetes: EffectiveKubernetes;
  /** Adds a note about this add-on's keys to the report. One about `Kubernetes` stays true if a chain replaces those keys. */
  note(kind: ImportNote['kind'], what: string, reason: string, about?: 'Kubernetes'): void;
}

/** A secret value found in an add-on's settings. The cluster file gets a reference instead of the value. */
export class ImportedSecret {
  readonly name: string;
  readonly #value: string;

  constructor(name: string, value: string) {
    this.name = name;
    this.#value = value;
  }

  reveal(): string {
    return this.#value;
  }
}

export function importedSecret(name: string, value: string | undefined): ImportedSecret | undefined {
  return value === undefined || value === '' ? undefined : new ImportedSecret(name, value);
}

export type Data = Readonly<Record<string, string>>;

/** Reads a ConfigMap or Secret in the same namespace as `beside`. Returns empty data if it does not exist. */
export async function readData(
  { server, signal }: AddonReading,
  plural: 'configmaps' | 'secrets',
  beside: LiveObject,
  name: string | undefined,
): Promise<Data> {
  const { namespace = 'default' } = beside.metadata;
  const found =
    name === undefined ? undefined : await server.get({ apiVersion: 'v1', plural, namespace, name }, { signal });
  return plural === 'secrets' ? secretData(found ?? {}) : texts(found ?? {}, 'data');
}

export function secretData(secret: Fields): Data {
  return Object.fromEntries(
    Object.entries(texts(secret, 'data')).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
  );
}

/** Returns the version in the image tag of a workload's first container, without its `v`. */
export function imageVersion(workload: LiveObject): string | undefined {
  const [container] = listAt(workload, 'spec', 'template', 'spec', 'containers');
  return /:v?(\d+\.\d+\.\d+[\w.-]*)(?:@|$)/.exec(textAt(container, 'image') ?? '')?.[1];
}
