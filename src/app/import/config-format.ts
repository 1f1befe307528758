/** Brings the configs of any generator into the format from which keys are derived. */
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import { documentsOfKind } from '../../spec/import/config-keys.ts';
import type { MachineConfig } from '../../spec/import/machine-configs.ts';
import { migrateToDocuments } from '../../spec/import/talhelper/early-documents.ts';
import { mapDocuments } from '../../talos/documents-text.ts';
import { etcdAsFields } from '../../talos/etcd-documents.ts';

/** Normalises the config format. Generators that predate Talos 1.14 mixed its new documents with legacy fields. */
export function normalizeConfigFormat(given: MachineConfig): MachineConfig {
  const config = { ...given, documents: mapDocuments(given.documents, etcdAsFields) };
  const has = (kind: string): boolean => documentsOfKind(config, kind).length > 0;
  if (has('KubeClusterConfig') || !has('KubeNetworkConfig')) return config;
  return { ...config, documents: migrateToDocuments(config.documents, ANY_RELEASE) };
}

/** A Talos version whose codec accepts the documents of every release. */
export const ANY_RELEASE = futurePatchOf(NEWEST.minor);
