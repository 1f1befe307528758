/** Discovers a load balancer's backends by connecting through it. Finds unused control planes, and backends that are not control planes. */
import { KUBERNETES_API_PORT } from '../base/kubernetes-port.ts';
import { plural } from '../base/plural.ts';
import type { InspectServer } from './inspect-server.ts';

export interface BalancerQuery {
  readonly endpoint: { readonly host: string; readonly port: number };
  readonly controlPlanes: readonly { readonly name: string; readonly address: string }[];
  readonly inspect: InspectServer;
}

export interface BalancerReport {
  readonly connections: number;
  /** The number of connections that reached no API server. */
  readonly unanswered: number;
  /** Control planes reached through the balancer. */
  readonly reached: readonly string[];
  /** Control planes that answer directly, but never through the balancer. */
  readonly left: readonly string[];
  /** Backends that are not control planes in the cluster file, described by their certificate names. */
  readonly strangers: readonly string[];
}

/** Rounds of test connections. If the balancer picks among three backends at random, about one check in 6,000 misses a backend. */
const ROUNDS = 4;
const SHOWN_NAMES = 3;

/** Undefined if nothing answers or the balancer terminates TLS, since the backends are then unknown. */
export async function inspectBalancer(
  { endpoint, controlPlanes, inspect }: BalancerQuery,
  signal: AbortSignal,
): Promise<BalancerReport | undefined> {
  const direct = await Promise.all(
    controlPlanes.map(async ({ name, address }) => {
      const found = await inspect(address, KUBERNETES_API_PORT, signal);
      return found === undefined ? [] : [[found.fingerprint, name] as const];
    }),
  );
  const names = new Map(direct.flat());
  if (names.size === 0) return undefined;

  const seen = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    // Connect in parallel: a least-connections balancer then picks different backends, and a dead backend delays a round only once.
    const ofRound = [...controlPlanes, ...controlPlanes].map(() => inspect(endpoint.host, endpoint.port, signal));
    seen.push(...(await Promise.all(ofRound)));
    signal.throwIfAborted();
  }

  const answers = seen.flatMap((found) => found ?? []);
  const reached = new Set(answers.flatMap(({ fingerprint }) => names.get(fingerprint) ?? []));
  if (reached.size === 0) return undefined;

  const strangers = answers.filter(({ fingerprint }) => !names.has(fingerprint));
  return {
    connections: seen.length,
    unanswered: seen.length - answers.length,
    reached: [...reached],
    left: [...names.values()].filter((name) => !reached.has(name)),
    strangers: [...new Set(strangers.map((found) => describeUnknownBackend(found, endpoint.host)))],
  };
}

/** Describes an unknown backend, omitting the names that every API server has. */
function describeUnknownBackend(
  { names, isOurs }: { readonly names: readonly string[]; readonly isOurs: boolean },
  endpoint: string,
): string {
  const own = names.filter(
    (name) => name !== endpoint && !/^(?:localhost|kubernetes(?:\..*)?|127\.0\.0\.1|10\.96\.0\.1|::1)$/.test(name),
  );
  const text = own.slice(-SHOWN_NAMES).join(' and ');
  return `a server ${text === '' ? 'without a name' : `named ${text}`}${isOurs ? '' : ' (with a certificate from another CA)'}`;
}

/** One sentence for each thing that is wrong. */
export function balancerProblems({
  connections,
  unanswered,
  reached,
  left,
  strangers,
}: BalancerReport): readonly string[] {
  const isOne = reached.length === 1 && left.length > 0;
  return [
    ...(left.length === 0
      ? []
      : [
          isOne
            ? `all ${connections} connections through it reach ${reached[0]}, and none reach ${left.join(' or ')}: either its backend list is incomplete, or it balances by client address`
            : `it never reaches ${left.join(' and ')}, which ${plural(left.length, 'does', 'do')} answer`,
        ]),
    ...strangers.map((names) => `it also forwards to ${names}, which is not a control plane in the file`),
    ...(unanswered === 0
      ? []
      : [
          `${unanswered} of ${connections} connections through it reach no API server: a backend is down, or is not an API server`,
        ]),
  ];
}

export const BALANCER_HINT =
  '`ichor export balancer` writes a load balancer config for the control planes in the cluster file.';
