/** The calls that the store makes, all in one namespace. `STORE_RIGHTS` lists them for RBAC. */
import { createHash } from 'node:crypto';
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import { createExchange, readList, type Exchange } from '../../kubernetes/exchange.ts';
import { LEASES } from '../../kubernetes/kinds/cluster.ts';
import { leaseCalls, leaseOf, leasesPath, type LeaseServer } from '../../kubernetes/leases.ts';
import { liveObject } from '../../kubernetes/objects.ts';
import type { Lease } from '../../kubernetes/port.ts';
import type { KubernetesTransport } from '../../kubernetes/transport.ts';

export interface StoreConnection {
  readonly clock: Clock;
  readonly transport: KubernetesTransport;
  /** The API server's address, such as `10.96.0.1:443`. */
  readonly server: string;
  readonly namespace: string;
  /** The prefix of every object name, which separates simulated machines' records from real ones. */
  readonly prefix: 'ichor' | 'simulated';
}

export interface StoreApi extends LeaseServer {
  readonly clock: Clock;
  readonly namespace: string;
  readonly place: string;
  readonly exchange: Exchange;
  /**
   * Builds a valid Kubernetes object name. It contains the first word (for readability) and a hash of all `words`.
   * If `words` is empty, returns the name prefix for that kind.
   */
  nameOf(kind: string, ...words: readonly string[]): string;
  /** A consistent snapshot of all Leases, by name. */
  leases(): Promise<ReadonlyMap<string, Lease>>;
}

export function createStoreApi({ clock, transport, server, namespace, prefix }: StoreConnection): StoreApi {
  const plain = createExchange(clock, server, transport);
  const exchange: Exchange = (request, expected, options) =>
    plain(request, expected, options).catch((reason: unknown) => {
      throw withStoreHint(reason, request.method, namespace);
    });

  return {
    clock,
    namespace,
    place: `namespace ${namespace} at ${server}`,
    exchange,
    ...leaseCalls((request, parse, options) =>
      exchange(request, { statuses: [200, 201], read: ({ body }) => parse(body) }, options),
    ),
    nameOf(kind, ...words) {
      if (words[0] === undefined) return `${prefix}-${kind}-`;

      const readable = words[0]
        .toLowerCase()
        .replaceAll(/[^a-z0-9]+/g, '-')
        .slice(0, 40);
      const digest = createHash('sha256').update(JSON.stringify(words)).digest('hex').slice(0, 16);

      return `${prefix}-${kind}-${readable}-${digest}`;
    },
    async leases() {
      const { kind, items } = await readList(exchange, leasesPath({ namespace }));
      const leases = items.map((item) => liveObject({ apiVersion: LEASES.apiVersion, kind, ...item }));

      return new Map(leases.map((lease) => [lease.metadata.name, leaseOf(lease)]));
    },
  };
}

const UNREACHABLE_HINT =
  "Try again when the state store's API server is reachable. To repair the cluster that hosts it, set ICHOR_STORE=files. No replica starts a run while the state store is unreachable.";

/** Replaces the Kubernetes client's hints, which assume a cluster that Ichor manages. */
function withStoreHint(reason: unknown, method: string, namespace: string): unknown {
  if (!(reason instanceof IchorError)) return reason;

  const isNamespaceMissing = reason.code === 'not-found' && method === 'POST';
  const hints: Readonly<Record<string, string>> = {
    'permission-denied': `The account needs the Role that \`ichor export deployment\` writes, in the namespace ${namespace}.`,
    'identity-mismatch': 'Check the server and the certificate authority in the kubeconfig of the state store.',
    unreachable: UNREACHABLE_HINT,
    deadline: UNREACHABLE_HINT,
  };
  const hint = isNamespaceMissing ? `Create the namespace ${namespace}, or correct ICHOR_STORE.` : hints[reason.code];
  if (hint === undefined) return reason;

  const code = isNamespaceMissing ? 'invalid-input' : reason.code;
  return new IchorError(code, `the state store cannot be used: ${reason.message}`, { hint, cause: reason });
}
