/**
 * Configs for Talos 1.14 that another tool has made: talhelper 3.1.16 writes some of their settings as documents and others in the older words.
 * Neither the words of 1.14 nor those of an earlier version are like that.
 */
import { IchorError } from '../../base/errors.ts';
import { migrateConfig } from '../../talos/migrate/migrate.ts';
import { TO_DOCUMENTS } from './kubelet-form.ts';
import type { WantedConfig } from './wanted-config.ts';

/**
 * The running config in the documents of 1.14, where the wanted one is in them and no form in the older words is: the other tool has written some of
 * them already, or a patch in the file is such a document.
 */
export function inWordsOf(wanted: WantedConfig, running: string): string {
  return needsRewriting(wanted, (kind) => hasKind(running, kind)) ? rewritten(wanted, running) : running;
}

/** `runs`: whether the running config has a document of that kind. */
export function needsRewriting({ config, older }: WantedConfig, runs: (kind: string) => boolean): boolean {
  if (!hasKind(config, 'KubeClusterConfig') || runs('KubeClusterConfig')) return false;
  return runs('KubeNetworkConfig') || older?.().some((form) => !hasKind(form, 'KubeClusterConfig')) === false;
}

/** Undefined where no edit of the file could need it: the file is for an older Talos, or the node has the documents. */
export function rewrittenIfOlder(wanted: WantedConfig, running: string): string | undefined {
  const isOlder = hasKind(wanted.config, 'KubeClusterConfig') && !hasKind(running, 'KubeClusterConfig');
  try {
    return isOlder ? rewritten(wanted, running) : undefined;
  } catch (reason) {
    // A live plan says why, once an edit needs it.
    if (reason instanceof IchorError) return undefined;
    throw reason;
  }
}

function rewritten({ config }: WantedConfig, running: string): string {
  // A field that the file still has in the older words would come back beside its document. So would the document of the kubelet that it deletes.
  const kept = migrateConfig(config, TO_DOCUMENTS).changes.map(({ path }) => path);
  const except = hasKind(config, 'KubeletConfig') ? kept : [...kept, ...kubeletFields(running)];
  return migrateConfig(running, { ...TO_DOCUMENTS, except }).text;
}

function kubeletFields(config: string): readonly string[] {
  return migrateConfig(config, TO_DOCUMENTS).changes.flatMap(({ path, documents }) =>
    documents.includes('KubeletConfig') || path === 'machine.kubelet.disableManifestsDirectory' ? path : [],
  );
}

function hasKind(config: string, kind: string): boolean {
  return new RegExp(`^kind: ${kind}$`, 'm').test(config);
}
