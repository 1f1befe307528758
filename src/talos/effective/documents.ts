/** The documents of a machine config by their kind. */
import { etcdAsFields } from '../etcd-documents.ts';
import type { ConfigRecord } from './accessors.ts';
import { isRecord, textAt } from './accessors.ts';

export interface ConfigDocuments {
  readonly legacy: ConfigRecord;
  /** The only document of a kind; empty when there is none. */
  readonly one: (kind: string) => ConfigRecord;
  readonly has: (kind: string) => boolean;
  /** Values of all documents of a kind. */
  readonly all: (kind: string) => readonly ConfigRecord[];
}

export function documentsOf(values: readonly unknown[]): ConfigDocuments {
  const kinds = new Map<string, ConfigRecord[]>();
  for (const document of etcdAsFields(values).filter(isRecord)) {
    const kind = textAt(document, 'kind') ?? '';
    kinds.set(kind, [...(kinds.get(kind) ?? []), document]);
  }

  const all = (kind: string): readonly ConfigRecord[] => kinds.get(kind) ?? [];
  return { legacy: all('')[0] ?? {}, all, one: (kind) => all(kind)[0] ?? {}, has: (kind) => kinds.has(kind) };
}
