/** Makes Flux or Argo CD fetch at once. Neither watches its Secrets or the Git server, so its status would still describe the last attempt. */
import { pollUntil } from '../base/poll.ts';
import { monotonic, type Clock } from '../base/system.ts';
import type { FoundObject } from '../kubernetes/addons/kinds.ts';
import { parseGitOpsObject } from '../kubernetes/kinds/gitops.ts';
import type { LiveObject, ObjectAddress, ObjectServer } from '../kubernetes/port.ts';
import { isSuspended } from '../kubernetes/addons/state.ts';

const FLUX_REQUEST = 'reconcile.fluxcd.io/requestedAt';
const ARGO_REQUEST = 'argocd.argoproj.io/refresh';
/** Its value is free. The controller removes it only after a success. */
const SET_REQUEST = 'argocd.argoproj.io/application-set-refresh';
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

  for (const kind of [...KINDS, 'ApplicationSet']) {
    const ofKind = objects.filter(({ reference }) => reference.kind === kind);
    for (const address of await requestSync(server, ofKind, mark, signal)) {
      const isHandled = async (): Promise<boolean> => isRequestHandled(await server.get(address, { signal }), mark);
      const withinMs = deadline - monotonic(clock);
      if (!(await pollUntil(isHandled, Boolean, { clock, signal, withinMs, pauseMs: 1_000 }))) return false;
    }
  }

  return true;
}

/** Makes the request without waiting, and returns the objects that got it. Flux reacts to any `mark` that differs from the last one. */
export async function requestSync(
  server: ObjectServer,
  objects: readonly FoundObject[],
  mark: string,
  signal: AbortSignal,
): Promise<readonly ObjectAddress[]> {
  const asked: ObjectAddress[] = [];
  for (const { address, live } of objects) {
    if (address === undefined || live === undefined || isSuspended(parseGitOpsObject(live))) continue;
    const key = live.kind === 'ApplicationSet' ? SET_REQUEST : FLUX_REQUEST;
    const annotations = live.kind === 'Application' ? { [ARGO_REQUEST]: 'hard' } : { [key]: mark };
    await server.merge(address, { metadata: { annotations } }, { signal });
    asked.push(address);
  }

  return asked;
}

function isRequestHandled(live: LiveObject | undefined, mark: string): boolean {
  if (live === undefined) return true;

  const { kind, metadata, status } = parseGitOpsObject(live);
  if (kind === 'Application') return metadata.annotations[ARGO_REQUEST] === undefined;
  if (kind === 'ApplicationSet') return metadata.annotations[SET_REQUEST] === undefined;

  return status.lastHandledReconcileAt === mark;
}
