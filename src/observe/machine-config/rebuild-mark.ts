/**
 * A mark that lets a rebuild, on any computer, recognise the nodes that are already rebuilt. The mark is a document in a wiped node's first
 * config, so the new config never arrives without it. The document configures a nonexistent service, so Talos ignores it and can remove it
 * without a restart.
 */

/** Whether the whole cluster or a single node is being rebuilt. */
export type RebuildScope = 'cluster' | 'node';

const NAME = 'ichor-rebuild-v1';
const SEPARATOR = /^---[ \t]*\n/m;

export function withRebuildMark(config: string, scope: RebuildScope): string {
  const mark = `apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: ${NAME}\nenvironment:\n    - SCOPE=${scope}\n`;
  return `${config}${config.endsWith('\n') ? '' : '\n'}---\n${mark}`;
}

/** Reads the scope from the config's rebuild mark. Undefined if the config has no such mark. */
export function rebuildScopeIn(config: string): RebuildScope | undefined {
  const mark = config.includes(NAME) ? config.split(SEPARATOR).find(isMark) : undefined;
  if (mark === undefined) return undefined;
  return mark.includes('SCOPE=node') ? 'node' : 'cluster';
}

/** Removes the rebuild mark from a config. The other documents keep their exact text. */
export function withoutRebuildMark(config: string): string {
  if (rebuildScopeIn(config) === undefined) return config;
  return config
    .split(SEPARATOR)
    .filter((document) => !isMark(document))
    .join('---\n');
}

function isMark(text: string): boolean {
  return /^kind: ExtensionServiceConfig$/m.test(text) && text.split('\n').includes(`name: ${NAME}`);
}
