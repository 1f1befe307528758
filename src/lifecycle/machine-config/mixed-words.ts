/**
 * Configs for Talos 1.14 that another tool has made: talhelper 3.1.16 writes some of their settings as documents and others in the older words.
 * Neither the words of 1.14 nor those of an earlier version are like that.
 */
import { migrateConfig } from '../../talos/migrate/migrate.ts';
import type { WantedConfig } from './wanted-config.ts';

/**
 * The running config in the documents of 1.14, where the wanted one is in them and no form in the older words is: the other tool has written some of
 * them already, or a patch in the file is such a document.
 */
export function inWordsOf({ config, older }: WantedConfig, running: string): string {
  if (!hasKind(config, 'KubeClusterConfig') || hasKind(running, 'KubeClusterConfig')) return running;
  const isComparable =
    !hasKind(running, 'KubeNetworkConfig') && older?.().some((form) => !hasKind(form, 'KubeClusterConfig')) !== false;
  if (isComparable) return running;
  // A field that the file still has in the older words would come back beside its document. So would the document of the kubelet that it deletes.
  const kept = migrateConfig(config, VERSIONS).changes.map(({ path }) => path);
  const except = hasKind(config, 'KubeletConfig') ? kept : [...kept, ...kubeletFields(running)];
  return migrateConfig(running, { ...VERSIONS, except }).text;
}

const VERSIONS = { from: 'v1.11', to: 'v1.14' } as const;

function kubeletFields(config: string): readonly string[] {
  return migrateConfig(config, VERSIONS).changes.flatMap(({ path, documents }) =>
    documents.includes('KubeletConfig') ? path : [],
  );
}

function hasKind(config: string, kind: string): boolean {
  return new RegExp(`^kind: ${kind}$`, 'm').test(config);
}
