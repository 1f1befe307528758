/** Reads how the Corefile of Talos' CoreDNS was edited. That takes one call if nobody has touched it. */
import { mentionsSecret } from '../../base/secret-guesses.ts';
import { CONFIG_MAPS } from '../../kubernetes/kinds/config.ts';
import type { ObjectServer } from '../../kubernetes/port.ts';
import { readBuiltInManifests } from '../../observe/facts/bootstrap-manifests.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import type { CorefileEdit } from '../evidence.ts';
import { editorsOf } from './edited-objects.ts';
import { SECRET } from '../../talos/settings/shown.ts';

const PLACE = { apiVersion: 'v1', plural: 'configmaps', namespace: 'kube-system', name: 'coredns' };

export async function readCorefileEdit(
  server: ObjectServer,
  openPlane: () => Promise<TalosNodeSession | undefined>,
  options: { readonly signal: AbortSignal; readonly timeoutMs: number },
): Promise<CorefileEdit | undefined> {
  const live = await server.get(PLACE, options);
  const editors = live === undefined ? [] : editorsOf(live);
  const plane = editors.length === 0 ? undefined : await openPlane();
  if (plane === undefined) return undefined;

  const own = [...(await readBuiltInManifests(plane, options)).values()]
    .flat()
    .find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === PLACE.name);
  const original = own && CONFIG_MAPS.parse(own).data['Corefile'];
  const edited = (live && CONFIG_MAPS.parse(live).data['Corefile']) ?? '';
  const lines = original === undefined ? [] : changedLines(original, edited);

  return lines.length === 0 ? undefined : { editedBy: editors.join(', '), lines, hidesServices: hidesServices(edited) };
}

/** The lines that only one text has, in its order. Indentation and comments do not count, and a plugin's credentials are hidden. */
export function changedLines(original: string, edited: string): readonly string[] {
  const before = linesOf(original);
  const after = linesOf(edited);
  return [
    ...without(after, before).map((line) => `+ ${shown(line)}`),
    ...without(before, after).map((line) => `- ${shown(line)}`),
  ];
}

function linesOf(corefile: string): readonly string[] {
  return corefile.split('\n').flatMap((line) => line.replace(/(^|\s)#.*/, '').trim() || []);
}

/** Matches from the end, so that the closing brace of a new block counts as new. */
function without(lines: readonly string[], others: readonly string[]): readonly string[] {
  const left = [...others];
  const isNew = (line: string): boolean => {
    const at = left.indexOf(line);
    return at < 0 || left.splice(at, 1).length === 0;
  };
  return lines.toReversed().filter(isNew).toReversed();
}

function shown(line: string): string {
  const [directive = ''] = /^[a-z_]+(?=\s)/.exec(line) ?? [];
  return mentionsSecret(line) || /key|auth|client|connection|dsn/i.test(directive)
    ? `${directive} ${SECRET}`.trim()
    : line;
}

/** CoreDNS asks `hosts` before `kubernetes`. Without zones of its own, it takes those of its server block, and passes on no name unless told to. */
export function hidesServices(corefile: string): boolean {
  const blocks =
    linesOf(corefile)
      .join('\n')
      .match(/^[^{}\n]*\{(?:[^{}]|\{[^{}]*\})*\}/gm) ?? [];
  return blocks.some((block) => {
    const hosts = /^hosts(?: [^\s{]+)? ?(\{[^{}]*\})?$/m.exec(block);
    return hosts !== null && !/\bfallthrough\b/.test(hosts[1] ?? '') && /^kubernetes\b/m.test(block);
  });
}
