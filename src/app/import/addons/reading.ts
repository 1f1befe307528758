/** Shared helpers for reading a running cluster's add-ons. */
import { mainImageOf } from '../../../kubernetes/addons/observe.ts';
import type { Installation, ListKind } from '../../../kubernetes/installations.ts';
import { CONFIG_MAPS, decodedData, SECRETS } from '../../../kubernetes/kinds/config.ts';
import { getKind } from '../../../kubernetes/kinds/kind.ts';
import { parseWorkload } from '../../../kubernetes/kinds/workloads.ts';
import type { LiveObject, Manifest, ObjectServer } from '../../../kubernetes/port.ts';
import type { ImportNote } from '../../../spec/import/note.ts';
import type { EffectiveKubernetes } from '../../../talos/effective/kubernetes.ts';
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
  beside: Manifest,
  name: string | undefined,
): Promise<Data> {
  if (name === undefined) return {};

  const place = { namespace: beside.metadata.namespace ?? 'default', name };
  if (plural === 'configmaps') return (await getKind(server, CONFIG_MAPS, place, { signal }))?.data ?? {};

  const secret = await getKind(server, SECRETS, place, { signal });
  return secret === undefined ? {} : decodedData(secret);
}

/** Returns the version in the image tag of a workload's first container, without its `v`. */
export function imageVersion(workload: LiveObject): string | undefined {
  return /:v?(\d+\.\d+\.\d+[\w.-]*)(?:@|$)/.exec(mainImageOf(parseWorkload(workload)))?.[1];
}
