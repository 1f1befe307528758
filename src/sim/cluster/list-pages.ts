/** List pagination with `limit` and `continue` (k8s.io/apiserver pkg/storage/continue.go). Later pages show current objects, not a snapshot. */
import type { KubernetesObject } from './objects.ts';

/** etcd's compaction interval, after which a continue token expires. */
const TOKEN_LIFETIME_MS = 5 * 60_000;

export type ListPage =
  | { readonly kind: 'page'; readonly items: readonly KubernetesObject[]; readonly next?: string }
  | { readonly kind: 'refused'; readonly code: number; readonly reason: string; readonly message: string };

export function pageOf(all: readonly KubernetesObject[], query: URLSearchParams, now: number): ListPage {
  const limit = Number(query.get('limit') ?? 0) || Infinity;
  const token = query.get('continue') ?? '';
  if (token === '' && all.length <= limit) return { kind: 'page', items: all };

  const [, since, after = ''] =
    /^(\d+) (.*)$/.exec(token === '' ? `${Math.floor(now)} ` : Buffer.from(token, 'base64url').toString()) ?? [];
  if (since === undefined)
    return { kind: 'refused', code: 400, reason: 'BadRequest', message: 'invalid continue token' };
  if (now - Number(since) > TOKEN_LIFETIME_MS)
    return { kind: 'refused', code: 410, reason: 'Expired', message: 'The provided continue parameter is too old' };

  const rest = all
    .filter((object) => keyOf(object) > after)
    .toSorted((one, other) => (keyOf(one) < keyOf(other) ? -1 : 1));
  const items = rest.slice(0, limit);
  const last = items.at(-1);
  if (last === undefined || rest.length <= limit) return { kind: 'page', items };

  return { kind: 'page', items, next: Buffer.from(`${since} ${keyOf(last)}`).toString('base64url') };
}

function keyOf({ metadata }: KubernetesObject): string {
  return `${metadata.namespace ?? ''}/${metadata.name}`;
}
