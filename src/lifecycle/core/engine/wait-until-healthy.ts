/** Polls the cluster's health conditions at the end of a run, until they hold or time is up. */
import { checkHealth, isFinal } from '../../../health/health.ts';
import type { HealthInput, HealthNode } from '../../../health/check.ts';
import type { Condition } from '../../../health/condition.ts';
import { withoutNodes } from '../../../health/without-nodes.ts';
import type { KubernetesSession } from '../../../kubernetes/port.ts';
import type { WantedImage } from '../../../images/drift.ts';
import type { Cluster } from '../../../spec/model.ts';
import { monotonic, sleep, type Clock } from '../../../base/system.ts';
import { NO_QUORUM_FACT } from '../../../observe/facts/etcd.ts';
import type { LiveObserver } from '../../../observe/observer/cluster-observer.ts';
import { withReadCache } from '../../../observe/observer/cached-session.ts';
import { once } from '../../../base/once.ts';
import { readMemberView } from '../../../observe/symptoms/quorum.ts';
import { readRunningDns } from '../../../health/running-dns.ts';
import { configuredDns } from '../../../render/configured.ts';
import type { Engine } from './engine.ts';
import { withRunningEndpoint, type PendingEdits } from '../../../health/pending-edits.ts';

export interface VerifyDeps extends Pick<Engine, 'minPauseMs'> {
  readonly cluster: Cluster;
  readonly observer: LiveObserver;
  readonly clock: Clock;
  readonly images: ReadonlyMap<string, WantedImage>;
  readonly openEndpoint: () => KubernetesSession;
  readonly readBalancer: NonNullable<HealthInput['readBalancer']>;
}

/** With a `patienceMs` of zero, the conditions are checked once. */
export interface VerifyRequest {
  readonly patienceMs: number;
  /** Nodes that are known to be away. They are neither checked nor waited for. */
  readonly absent?: readonly string[];
  readonly pending?: PendingEdits;
  readonly only?: HealthInput['only'];
  /** Called before each round of checks, with its sessions. */
  readonly onInput?: (input: HealthInput) => void;
  /** Asked after each round that fails. True ends the wait. */
  readonly isHopeless?: (conditions: readonly Condition[]) => boolean;
  /** Called for each condition whose state or message is new. */
  readonly onChange: (condition: Condition) => void;
}

export interface VerifyResult {
  readonly conditions: readonly Condition[];
  /** The sessions of the last check, with their cached responses. */
  readonly input: HealthInput;
  readonly hasWaited: boolean;
}

const PAUSE_MS = 1_000;
/**
 * A short timeout for node components. Overlay network links may come up late; anything else that is unready
 * after boot needs a manual fix.
 */
const COMPONENTS_TIMEOUT_MS = 60_000;
const COMPONENTS_PAUSE_MS = 5_000;

export async function verifyHealth(
  deps: VerifyDeps,
  request: VerifyRequest,
  signal: AbortSignal,
): Promise<VerifyResult> {
  const startedAt = monotonic(deps.clock);
  const seen = new Map<string, string>();
  let upSince: number | undefined;
  let runningDns: HealthInput['dns'];

  for (let hasWaited = false; ; hasWaited = true) {
    const { pending, absent = pending?.newNodes ?? [] } = request;
    const ofFile = await healthInput(deps, absent, signal);
    if (ofFile.kubernetes.kind === 'open') runningDns ??= await readRunningDns(ofFile);

    const dns = runningDns ?? (deps.cluster.running?.isReader ? undefined : configuredDns(deps.cluster));
    const input = {
      ...ofFile,
      cluster: withRunningEndpoint(ofFile.cluster, pending),
      dns,
      pending,
      only: request.only,
    };
    request.onInput?.(input);
    const conditions = await checkHealth({ ...input, isThorough: request.patienceMs === 0, now: deps.clock.now() });

    for (const condition of conditions) {
      const text = `${condition.state} ${condition.message}`;
      if (seen.get(condition.name) !== text) request.onChange(condition);
      seen.set(condition.name, text);
    }

    const now = monotonic(deps.clock);
    if (isFinal(conditions) || now - startedAt >= request.patienceMs) return { conditions, input, hasWaited };
    if (request.isHopeless?.(conditions) === true) return { conditions, input, hasWaited };

    const isUp = isFinal(conditions.filter(({ stage }) => stage !== 'parts'));
    upSince = isUp ? (upSince ?? now) : undefined;
    if (upSince !== undefined && now - upSince >= COMPONENTS_TIMEOUT_MS) return { conditions, input, hasWaited };

    await sleep(
      deps.clock,
      Math.max(isUp ? COMPONENTS_PAUSE_MS : PAUSE_MS, deps.minPauseMs?.(now - startedAt) ?? 0),
      signal,
    );
  }
}

async function healthInput(deps: VerifyDeps, absent: readonly string[], signal: AbortSignal): Promise<HealthInput> {
  const { observer, images, openEndpoint, readBalancer } = deps;
  const present = deps.cluster.nodes.filter(({ name }) => !absent.includes(name));
  const cluster = absent.length === 0 ? deps.cluster : { ...deps.cluster, nodes: present };
  const nodes = await Promise.all(
    cluster.nodes.map(async (spec): Promise<HealthNode> => {
      const known = observer.justRead(spec.name);
      if (known !== undefined) return { kind: 'open', spec, address: known.reached.address, session: known.session };
      const connection = await observer.reach.reach(spec.name, 'quick', signal);
      if (connection.kind === 'closed') return { kind: 'closed', spec, why: connection.reached.why };
      if (connection.reached.kind !== 'secure') return { kind: 'closed', spec, why: 'it is in maintenance mode' };
      return { kind: 'open', spec, address: connection.reached.address, session: withReadCache(connection.session) };
    }),
  );
  const planes = nodes.flatMap((node) => (node.kind === 'open' && node.spec.role === 'controlplane' ? node : []));
  const views = await Promise.all(planes.map(({ spec, session }) => readMemberView(spec.name, session, { signal })));
  const answer =
    planes.length > 0 && views.every(({ state }) => state === 'no-leader')
      ? NO_QUORUM_FACT
      : await observer.kubernetes.read(
          planes.map(({ address }) => address),
          signal,
        );
  const session = observer.kubernetes.session();
  if (answer.kind === 'unread')
    return { cluster, nodes, images, kubernetes: { kind: 'closed', why: answer.why }, signal };

  return {
    cluster,
    nodes,
    images,
    openEndpoint,
    whyApiServerIsDown: (address) => observer.kubernetes.whyNotReady(address, signal).catch(() => undefined),
    readBalancer,
    kubernetes:
      session === undefined
        ? { kind: 'closed', why: 'no control plane answered' }
        : { kind: 'open', session: withoutNodes({ ...session, nodes: once(() => session.nodes({ signal })) }, absent) },
    signal,
  };
}
