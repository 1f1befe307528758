/**
 * Handles Talos 1.14 configs in a mixed format. talhelper 3.1.16 writes some settings as documents and others as legacy fields, which matches
 * no Talos version's own format.
 */
import { IchorError } from '../../base/errors.ts';
import { migrateConfig } from '../../talos/migrate/migrate.ts';
import { TO_DOCUMENTS } from './kubelet-form.ts';
import type { WantedConfig } from './wanted-config.ts';
import { nameOfSpelling, fieldsBelow } from '../../talos/settings/setting.ts';
import { KUBELET_FIELDS } from '../../talos/settings/rows/kubelet.ts';

/**
 * Converts the running config to the 1.14 documents if the wanted config uses them and no older format fits. That happens if another tool wrote
 * some 1.14 documents, or if a patch in the cluster file is a 1.14 document.
 */
export function inWantedFormat(wanted: WantedConfig, running: string): string {
  return needsRewriting(wanted, (kind) => hasKind(running, kind)) ? rewriteAsDocuments(wanted, running) : running;
}

/** True if the running config must be converted to the documents of Talos 1.14. `runs` tests whether it has a document of a given kind. */
export function needsRewriting({ config, older }: WantedConfig, runs: (kind: string) => boolean): boolean {
  if (!hasKind(config, 'KubeClusterConfig') || runs('KubeClusterConfig')) return false;
  return runs('KubeNetworkConfig') || older?.().some((form) => !hasKind(form, 'KubeClusterConfig')) === false;
}

/**
 * The running config converted to the 1.14 documents. Undefined if no edit could need the conversion, because the file targets an older Talos or
 * the node already uses those documents.
 */
export function rewrittenIfOlder(wanted: WantedConfig, running: string): string | undefined {
  const isOlder = hasKind(wanted.config, 'KubeClusterConfig') && !hasKind(running, 'KubeClusterConfig');
  try {
    return isOlder ? rewriteAsDocuments(wanted, running) : undefined;
  } catch (reason) {
    // Ignore a failed conversion here. A plan against the live cluster reports the error once an edit needs the conversion.
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}

function rewriteAsDocuments({ config }: WantedConfig, running: string): string {
  // Do not migrate fields that the cluster file still has in the legacy format, or they would end up in both forms. The same holds for the
  // kubelet's fields if the file deletes KubeletConfig.
  const kept = migrateConfig(config, TO_DOCUMENTS).changes.map(({ path }) => path);
  const except = hasKind(config, 'KubeletConfig') ? kept : [...kept, ...kubeletFields(running)];
  return migrateConfig(running, { ...TO_DOCUMENTS, except }).text;
}

function kubeletFields(config: string): readonly string[] {
  return migrateConfig(config, TO_DOCUMENTS).changes.flatMap(({ path, documents }) =>
    documents.includes('KubeletConfig') ||
    fieldsBelow(KUBELET_FIELDS, 'disableManifestsDirectory').is(nameOfSpelling(path))
      ? path
      : [],
  );
}

function hasKind(config: string, kind: string): boolean {
  return new RegExp(`^kind: ${kind}$`, 'm').test(config);
}
