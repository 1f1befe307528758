/**
 * Resolves legacy `--confirm` values without an action. Never change or extend these tables: a short form must not allow something that
 * its user could not have known about.
 */
import { ERASE_KEPT, SKIP_GATES, SKIP_WINDOW, SYNC_MANIFESTS, type ConsentToken } from './consent.ts';

const NODE_ACTIONS = ['erase', 'reboot', 'stop', 'interrupt', 'move', 'forget'] as const;

const KEYWORDS = new Map<string, ConsentToken>([
  ['gates', SKIP_GATES],
  ['window', SKIP_WINDOW],
  ['manifests', SYNC_MANIFESTS],
  ['keep', ERASE_KEPT],
]);

const PREFIXES = new Map<string, (rest: string) => ConsentToken>([
  ['rename', (node) => `rename:${node}`],
  ['member', (node) => `forget:member/${node}`],
  ['etcd', (node) => `downgrade:${node}/etcd`],
  ['config', (node) => `downgrade:${node}/config`],
  ['volumes', (node) => `orphan:${node}/volumes`],
  ['unsaved', (node) => `skip:backup/${node}`],
  ['budget', (place) => `suspend:budget/${place}`],
]);

/** Returns every consent that a short form may stand for. A node name from the file always refers to that node. */
export function meaningsOf(token: string, nodes: ReadonlySet<string>): readonly ConsentToken[] {
  const [head = '', ...parts] = token.split('/');
  const rest = parts.join('/');
  if (parts.length > 0) {
    const prefix = nodes.has(head) && !nodes.has(rest) ? undefined : PREFIXES.get(head);
    return [prefix?.(rest) ?? `erase:${token}`];
  }

  const ofNode = NODE_ACTIONS.map((action): ConsentToken => `${action}:${token}`);
  if (nodes.has(token)) return ofNode;

  const keyword = KEYWORDS.get(token);
  if (keyword !== undefined) return [keyword];

  return [...ofNode, `remove:addon/${token}`, `overwrite:addon/${token}`, `publish:${token}`];
}
