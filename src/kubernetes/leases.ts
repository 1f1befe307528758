/** Calls for Leases (coordination.k8s.io/v1). Each write is conditional on the version that was read, so no other write is lost. */
import type { IchorErrorCode } from '../base/errors.ts';
import { catchCodes } from './errors.ts';
import { LEASES } from './kinds/cluster.ts';
import { parseObject } from './objects.ts';
import type {
  KubernetesCallOptions,
  KubernetesSession,
  Lease,
  LeaseTerms,
  LiveObject,
  NamespacedName,
} from './port.ts';
import type { KubernetesRequest } from './transport.ts';

export type LeaseServer = Pick<KubernetesSession, 'lease' | 'writeLease' | 'deleteLease'>;

type Send = <T>(request: KubernetesRequest, parse: (body: string) => T, options?: KubernetesCallOptions) => Promise<T>;

/** The object was changed or deleted since it was read. */
const CONFLICT: readonly IchorErrorCode[] = ['world-moved', 'not-found'];

export function leaseCalls(send: Send): LeaseServer {
  return {
    lease: (place, options) =>
      catchCodes(['not-found'], send({ method: 'GET', path: leasePath(place) }, parseLease, options), undefined),
    writeLease({ place, before, terms }, options) {
      const request: KubernetesRequest =
        before === undefined
          ? { method: 'POST', path: leasesPath(place), body: leaseBody(place, terms) }
          : { method: 'PUT', path: leasePath(place), body: leaseBody(place, terms, before) };
      return catchCodes(CONFLICT, send(request, parseLease, options), undefined);
    },
    deleteLease(place, { resourceVersion }, options) {
      const body = JSON.stringify({ kind: 'DeleteOptions', apiVersion: 'v1', preconditions: { resourceVersion } });
      const request = { method: 'DELETE', path: leasePath(place), body } as const;

      return catchCodes(
        CONFLICT,
        send(request, () => undefined, options),
        undefined,
      );
    },
  };
}

export function leasesPath({ namespace }: Pick<NamespacedName, 'namespace'>): string {
  return `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases`;
}

function leasePath(place: NamespacedName): string {
  return `${leasesPath(place)}/${place.name}`;
}

function parseLease(body: string): Lease {
  return leaseOf(parseObject(body));
}

export function leaseOf(live: LiveObject): Lease {
  const { spec } = LEASES.parse(live);

  return {
    // A holder that releases the lease without deleting it leaves this empty.
    holder: spec.holderIdentity,
    durationMs: spec.leaseDurationSeconds * 1000,
    acquiredAt: spec.acquireTime,
    renewedAt: spec.renewTime,
    transitions: spec.leaseTransitions,
    resourceVersion: live.metadata.resourceVersion,
  };
}

/** With `before`, the server accepts the write only if the Lease is unchanged. */
function leaseBody({ namespace, name }: NamespacedName, terms: LeaseTerms, before?: Lease): string {
  return JSON.stringify({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { namespace, name, ...(before === undefined ? {} : { resourceVersion: before.resourceVersion }) },
    spec: {
      holderIdentity: terms.holder,
      leaseDurationSeconds: Math.ceil(terms.durationMs / 1000),
      acquireTime: microTime(terms.acquiredAt),
      renewTime: microTime(terms.renewedAt),
      leaseTransitions: terms.transitions,
    },
  });
}

/** Kubernetes' MicroTime requires exactly six fractional digits. */
function microTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000Z');
}
