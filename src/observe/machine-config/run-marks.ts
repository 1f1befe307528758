/**
 * Marks that let any computer recognise an unfinished rebuild or restore. A mark is a document in a node's config, so a first config never
 * arrives without it, and it outlives etcd. The document configures a nonexistent service, so Talos ignores it and can remove it without a
 * restart.
 */

/** Whether the whole cluster or a single node is being rebuilt. */
export type RebuildScope = 'cluster' | 'node';

const REBUILD = 'ichor-rebuild-v1';
const RESTORE = 'ichor-restore-v1';
const SEPARATOR = /^---[ \t]*\n/m;

export function withRebuildMark(config: string, scope: RebuildScope): string {
  return withMark(config, REBUILD, `SCOPE=${scope}`);
}

/** Reads the scope from the config's rebuild mark. Undefined if the config has no such mark. */
export function rebuildScopeIn(config: string): RebuildScope | undefined {
  const mark = markIn(config, REBUILD);
  if (mark === undefined) return undefined;
  return mark.includes('SCOPE=node') ? 'node' : 'cluster';
}

/** The file's name is encoded, so that it stays one plain word however Talos writes the config back. */
export function withRestoreMark(config: string, file: string): string {
  return withMark(without(config, RESTORE), RESTORE, `FILE=${Buffer.from(file).toString('base64url')}`);
}

/** Reads the backup's path or URL from the config's restore mark. Undefined if the config has no such mark. */
export function restoredFileIn(config: string): string | undefined {
  const encoded = /FILE=([\w-]*)/.exec(markIn(config, RESTORE) ?? '')?.[1];
  return encoded === undefined ? undefined : Buffer.from(encoded, 'base64url').toString();
}

/** Removes both marks from a config. The other documents keep their exact text. */
export function withoutRunMarks(config: string): string {
  return without(without(config, REBUILD), RESTORE);
}

function withMark(config: string, name: string, variable: string): string {
  const mark = `apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: ${name}\nenvironment:\n    - ${variable}\n`;
  return `${config}${config.endsWith('\n') ? '' : '\n'}---\n${mark}`;
}

function markIn(config: string, name: string): string | undefined {
  return config.includes(name) ? config.split(SEPARATOR).find((document) => isMark(document, name)) : undefined;
}

function without(config: string, name: string): string {
  if (markIn(config, name) === undefined) return config;
  return config
    .split(SEPARATOR)
    .filter((document) => !isMark(document, name))
    .join('---\n');
}

function isMark(text: string, name: string): boolean {
  return /^kind: ExtensionServiceConfig$/m.test(text) && text.split('\n').includes(`name: ${name}`);
}
