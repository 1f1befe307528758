/** Measures the impact on the cluster's users while a node reboots without a drain. Polls once a second and changes nothing. */
import { monotonic, sleep } from '../../base/system.ts';
import { podName, stopsWithNode, listPlacedPods } from '../../kubernetes/drain/pods.ts';
import { isTrue } from '../../kubernetes/port.ts';
import type { StepTools } from '../core/step/step-context.ts';
import type { NodeDrill } from '../core/engine/event.ts';

type NodeDrillDeps = Pick<StepTools, 'cluster' | 'clock' | 'openApi' | 'kubernetes'>;

export interface DrillWatch {
  /** Starts the timers. Call it when the reboot is requested. */
  begin(): void;
  end(): Promise<NodeDrill>;
}

const PAUSE_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;

/** `node` is the Kubernetes Node name. Resolves after a first poll, which records existing problems as a baseline. */
export async function watchDrill(deps: NodeDrillDeps, node: string, signal: AbortSignal): Promise<DrillWatch> {
  const { clock } = deps;
  const stop = new AbortController();
  const combinedSignal = AbortSignal.any([signal, stop.signal]);
  const silence = new Spans();
  const unready = new Spans();
  const pending = new Spans();
  const unwatched = new Spans();
  const [wasSilent, wasPending] = await Promise.all([
    isSilent(deps, combinedSignal),
    pendingPods(deps, combinedSignal),
  ]);
  let begunAt: number | undefined;

  /** Each probe has its own loop, so that an unresponsive server does not delay the other probes. */
  const follow = async (spans: Spans, poll: () => Promise<readonly string[] | undefined>): Promise<void> => {
    while (!combinedSignal.aborted) {
      const at = monotonic(clock);
      const found = await poll();

      if (begunAt !== undefined && !combinedSignal.aborted) {
        if (found !== undefined) spans.note(found, Math.max(at, begunAt));
        if (spans === unready) unwatched.note(found === undefined ? ['api'] : [], Math.max(at, begunAt));
      }

      await sleep(clock, PAUSE_MS, combinedSignal).catch(() => undefined);
    }
  };
  const loops = Promise.all([
    wasSilent || follow(silence, async () => ((await isSilent(deps, combinedSignal)) ? ['endpoint'] : [])),
    follow(unready, () => unreadyNode(deps, node, combinedSignal)),
    follow(pending, async () => (await pendingPods(deps, combinedSignal))?.filter((pod) => !wasPending?.includes(pod))),
  ]);

  return {
    begin: () => void (begunAt ??= monotonic(clock)),
    async end() {
      const now = monotonic(clock);
      stop.abort();
      await loops;
      const longest = pending.longest(now);
      const gap = unwatched.longest(now);

      return {
        endpointSilentMs: !wasSilent ? (silence.longest(now)?.ms ?? 0) : undefined,
        notReadyMs: unready.longest(now)?.ms ?? 0,
        unwatchedMs: gap?.ms,
        longestPending: longest && { pod: longest.name, ms: longest.ms },
        healthyMs: Math.round(now - (begunAt ?? now)),
      };
    },
  };
}

/** Measures how long each named item is unhealthy, from the first poll that shows it to the first that does not. */
class Spans {
  readonly #since = new Map<string, number>();
  #longest: { readonly name: string; readonly ms: number } | undefined;

  note(names: readonly string[], at: number): void {
    for (const [name, since] of this.#since) {
      if (names.includes(name)) continue;
      this.#since.delete(name);
      if (at - since > (this.#longest?.ms ?? 0)) this.#longest = { name, ms: Math.round(at - since) };
    }
    for (const name of names) if (!this.#since.has(name)) this.#since.set(name, at);
  }

  longest(now: number): { readonly name: string; readonly ms: number } | undefined {
    this.note([], now);
    return this.#longest;
  }
}

async function isSilent({ openApi, cluster }: NodeDrillDeps, signal: AbortSignal): Promise<boolean> {
  using session = openApi(cluster.endpoint);
  try {
    await session.ready({ signal, timeoutMs: PROBE_TIMEOUT_MS });
    return false;
  } catch {
    return true;
  }
}

/** Lists the node if it is not Ready; undefined while no API server answers. */
async function unreadyNode(
  { kubernetes }: NodeDrillDeps,
  node: string,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const nodes = await kubernetes?.()
    ?.nodes({ signal })
    .catch(() => undefined);
  return nodes?.flatMap(({ name, conditions }) => (name === node && !isTrue(conditions, 'Ready') ? name : []));
}

/** Lists Pending pods; undefined while no API server answers. */
async function pendingPods({ kubernetes }: NodeDrillDeps, signal: AbortSignal): Promise<readonly string[] | undefined> {
  const server = kubernetes?.()?.objects;
  const listing = server && listPlacedPods(server, { signal }, { fieldSelector: 'status.phase=Pending' });

  return (await listing?.catch(() => undefined))?.filter(stopsWithNode).map(podName);
}
