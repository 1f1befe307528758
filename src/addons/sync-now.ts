/** Makes Flux or Argo CD try new credentials at once. Neither watches its Secrets, so its status would still describe the old ones. */
import { monotonic, sleep, type Clock } from '../base/system.ts';
import { map } from '../kubernetes/objects.ts';
import type { FoundObject } from '../kubernetes/addons/kinds.ts';
import type { LiveObject, ObjectServer } from '../kubernetes/port.ts';

const FLUX_REQUEST = 'reconcile.fluxcd.io/requestedAt';
const ARGO_REQUEST = 'argocd.argoproj.io/refresh';
/** Sources come before the objects that depend on them. */
const KINDS = ['GitRepository', 'Kustomization', 'Application'];
const SYNC_TIMEOUT_MS = 60_000;

export function isSyncObject({ kind }: { readonly kind: string }): boolean {
  return KINDS.includes(kind);
}

/** Requests an immediate reconcile of the objects. Resolves with false if the controller has not answered in time. */
export async function syncNow(
  server: ObjectServer,
  objects: readonly FoundObject[],
  clock: Clock,
  signal: AbortSignal,
): Promise<boolean> {
  const deadline = monotonic(clock) + SYNC_TIMEOUT_MS;
  const mark = new Date(clock.now()).toISOString();
  for (const { address, live } of KINDS.flatMap((kind) => objects.filter(({ reference }) => reference.kind === kind))) {
    if (address === undefined || live === undefined || map(live, 'spec')['suspend'] === true) continue;
    const annotations = live.kind === 'Application' ? { [ARGO_REQUEST]: 'hard' } : { [FLUX_REQUEST]: mark };
    await server.merge(address, { metadata: { annotations } }, { signal });
    while (!isRequestHandled(await server.get(address, { signal }), mark)) {
      if (monotonic(clock) >= deadline) return false;
      await sleep(clock, 1_000, signal);
    }
  }
  return true;
}

function isRequestHandled(live: LiveObject | undefined, mark: string): boolean {
  if (live === undefined || live.kind === 'Application')
    return live?.metadata.annotations?.[ARGO_REQUEST] === undefined;
  return map(live, 'status')['lastHandledReconcileAt'] === mark;
}
