/** When the simulated Flux and Argo CD try a refused login again. Until then they report the old error, also if its cause is gone. */
import { isDeepStrictEqual } from 'node:util';
import { textAt, treeAt, type Tree } from '../machine/tree.ts';

/** A simulator-only annotation on a GitRepository or an Application: the server refuses its login while it is there. */
const REVOKED = 'simulated/revoked';
/** The controller's memory, in milliseconds: its first failure, and its first attempt after the login became valid. */
const FAILING_SINCE = 'simulated/failing-since';
const RETRY_AT = 'simulated/retry-at';
const FLUX_REQUEST = 'reconcile.fluxcd.io/requestedAt';
const ARGO_REQUEST = 'argocd.argoproj.io/refresh';

const FLUX_PAUSES = { firstMs: 750, maxMs: 15 * 60_000 };
const ARGO_PAUSES = { firstMs: 3 * 60_000, maxMs: 3 * 60_000 };

/** Returns a written object as its controller leaves it. A request or a new spec makes the controller fetch at once. */
export function withRetryState(before: Tree | undefined, after: Tree, now: number): Tree {
  const isArgo = after['kind'] === 'Application';
  if (!isArgo && after['kind'] !== 'GitRepository') return after;

  const written = treeAt(after, 'metadata', 'annotations');
  const { [FAILING_SINCE]: _, [RETRY_AT]: retryAt, [ARGO_REQUEST]: refresh, ...others } = written;
  const since = refusedSince(before, now);
  const isAsked =
    refresh !== undefined ||
    others[FLUX_REQUEST] !== annotation(before, FLUX_REQUEST) ||
    !isDeepStrictEqual(before?.['spec'], after['spec']);
  const annotations: Record<string, unknown> = { ...others };

  if (REVOKED in others) annotations[FAILING_SINCE] = String(since ?? now);
  else if (since !== undefined && !isAsked) {
    annotations[FAILING_SINCE] = String(since);
    annotations[RETRY_AT] = retryAt ?? String(nextAttempt(since, now, isArgo ? ARGO_PAUSES : FLUX_PAUSES));
  }

  if (isDeepStrictEqual(annotations, written)) return after;

  return { ...after, metadata: { ...treeAt(after, 'metadata'), annotations } };
}

/** When the controller's attempts began to fail. Undefined if its last one succeeded. */
export function refusedSince(object: unknown, now: number): number | undefined {
  const isRefused = annotation(object, REVOKED) !== undefined || now < Number(annotation(object, RETRY_AT));
  return isRefused ? Number(annotation(object, FAILING_SINCE) ?? now) : undefined;
}

function nextAttempt(since: number, now: number, { firstMs, maxMs }: typeof FLUX_PAUSES): number {
  let at = since;
  for (let pause = firstMs; at <= now; pause = Math.min(2 * pause, maxMs)) at += pause;
  return at;
}

function annotation(object: unknown, name: string): string | undefined {
  return textAt(object, 'metadata', 'annotations', name);
}
